// Command go-redis uses the Redis client of most Go applications, as they do. Its arguments are the
// kind of client (plain, cluster or secure) and the name of a function below.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/go-redis/redis_rate/v10"
	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
)

const count = 100

var (
	ctx = context.Background()
	// Clients of different kinds have different keys.
	prefix = "app:" + os.Args[1] + ":"
)

func main() {
	log.SetFlags(0)
	programs := map[string]func(redis.UniversalClient){
		"keys":         keys,
		"transactions": transactions,
		"messages":     messages,
		"queues":       queues,
		"locks":        locks,
		"limits":       limits,
	}
	client := open(os.Args[1])
	defer client.Close()
	programs[os.Args[2]](client)
}

// open returns a plain or a cluster client for the address in REDIS_URL. CA_FILE is the
// certificate of the authority, if the address begins with rediss://.
func open(kind string) redis.UniversalClient {
	address := os.Getenv("REDIS_URL")
	if kind == "cluster" {
		options := must(redis.ParseClusterURL(address))
		trust(options.TLSConfig)
		return redis.NewClusterClient(options)
	}
	options := must(redis.ParseURL(address))
	trust(options.TLSConfig)
	return redis.NewClient(options)
}

func trust(config *tls.Config) {
	if config == nil {
		return
	}
	config.RootCAs = x509.NewCertPool()
	check(config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(os.Getenv("CA_FILE")))), "no certificate")
}

func keys(client redis.UniversalClient) {
	var names []string
	pipeline := client.Pipeline()
	for index := range count {
		names = append(names, fmt.Sprintf("%skey:%03d", prefix, index))
		pipeline.Set(ctx, names[index], index, time.Minute)
	}
	must(pipeline.Exec(ctx))
	for index, name := range names {
		equal(must(client.Get(ctx, name).Int()), index)
	}
	equal(must(client.IncrBy(ctx, names[7], 3).Result()), 10)
	check(must(client.TTL(ctx, names[7]).Result()) > 0, "no expiry")
	equal(client.Get(ctx, prefix+"absent").Err(), error(redis.Nil))

	var found []string
	var lock sync.Mutex
	scan := func(ctx context.Context, node *redis.Client) error {
		iterator := node.Scan(ctx, 0, prefix+"key:*", 10).Iterator()
		for iterator.Next(ctx) {
			lock.Lock()
			found = append(found, iterator.Val())
			lock.Unlock()
		}
		return iterator.Err()
	}
	switch client := client.(type) {
	case *redis.ClusterClient:
		verify(client.ForEachMaster(ctx, scan))
	case *redis.Client:
		verify(scan(ctx, client))
		equal(len(must(client.MGet(ctx, names...).Result())), count)
		equal(must(client.Del(ctx, names...).Result()), count)
	}
	slices.Sort(found)
	equal(fmt.Sprint(found), fmt.Sprint(names))

	type user struct {
		Name string `redis:"name"`
		Born int    `redis:"born"`
	}
	ada := user{"Ada", 1815}
	must(client.HSet(ctx, prefix+"user", ada).Result())
	var read user
	verify(client.HGetAll(ctx, prefix+"user").Scan(&read))
	equal(read, ada)
}

// transactions increments a counter with several clients, which notice each other's changes.
func transactions(client redis.UniversalClient) {
	key, log := prefix+"{bank}counter", prefix+"{bank}log"
	increment := func(tx *redis.Tx) error {
		value, err := tx.Get(ctx, key).Int()
		if err != nil && err != redis.Nil {
			return err
		}
		_, err = tx.TxPipelined(ctx, func(pipeline redis.Pipeliner) error {
			pipeline.Set(ctx, key, value+1, 0)
			pipeline.RPush(ctx, log, value+1)
			return nil
		})
		return err
	}
	together(4, func() {
		for range 10 {
			var err error = redis.TxFailedErr
			for err == redis.TxFailedErr {
				err = client.Watch(ctx, increment, key)
			}
			verify(err)
		}
	})
	equal(must(client.Get(ctx, key).Int()), 40)
	equal(must(client.LLen(ctx, log).Result()), 40)
}

func messages(client redis.UniversalClient) {
	subscriber := client.PSubscribe(ctx, prefix+"*")
	defer subscriber.Close()
	must(subscriber.Receive(ctx))
	for index := range count {
		must(client.Publish(ctx, prefix+"news", index).Result())
	}
	channel := subscriber.Channel()
	received := map[string]bool{}
	for index := range count {
		message := (<-channel).Payload
		received[message] = true
		// Cluster clients publish at several nodes, so the order can change.
		check(message == strconv.Itoa(index) || os.Args[1] == "cluster", "wrong order")
	}
	equal(len(received), count)
}

// queues moves jobs through a list and a stream, to workers that wait for them.
func queues(client redis.UniversalClient) {
	list, stream, group := prefix+"list", prefix+"stream", "workers"
	verify(client.XGroupCreateMkStream(ctx, stream, group, "$").Err())
	var workers sync.WaitGroup
	workers.Go(func() {
		for index := range count {
			job := must(client.BLPop(ctx, 0, list).Result())
			equal(job[1], strconv.Itoa(index))
			must(client.XAdd(ctx, &redis.XAddArgs{Stream: stream, Values: []any{"job", job[1]}}).Result())
		}
	})
	workers.Go(func() {
		arguments := redis.XReadGroupArgs{Group: group, Consumer: "one", Streams: []string{stream, ">"}}
		for done := 0; done < count; {
			for _, job := range must(client.XReadGroup(ctx, &arguments).Result())[0].Messages {
				equal(job.Values["job"], any(strconv.Itoa(done)))
				equal(must(client.XAck(ctx, stream, group, job.ID).Result()), 1)
				done++
			}
		}
	})
	for index := range count {
		must(client.RPush(ctx, list, index).Result())
	}
	workers.Wait()
	equal(must(client.XPending(ctx, stream, group).Result()).Count, 0)
}

// locks increments a value under locks of redsync.
func locks(client redis.UniversalClient) {
	locks := redsync.New(goredis.NewPool(client))
	together(4, func() {
		lock := locks.NewMutex(prefix+"lock", redsync.WithExpiry(time.Minute),
			redsync.WithTries(10_000), redsync.WithRetryDelay(5*time.Millisecond))
		for range 5 {
			verify(lock.Lock())
			value, err := client.Get(ctx, prefix+"locked").Int()
			check(err == nil || err == redis.Nil, err)
			verify(client.Set(ctx, prefix+"locked", value+1, 0).Err())
			check(must(lock.Extend()), "not extended")
			check(must(lock.Unlock()), "not unlocked")
		}
	})
	equal(must(client.Get(ctx, prefix+"locked").Int()), 20)
	verify(locks.NewMutex(prefix + "lock").Lock())
	check(locks.NewMutex(prefix+"lock", redsync.WithTries(1)).Lock() != nil, "locked twice")
}

// limits counts requests with redis_rate, which uses a script and the prefix `rate:`.
func limits(client redis.UniversalClient) {
	limiter := redis_rate.NewLimiter(client)
	allowed := 0
	for range 15 {
		allowed += must(limiter.Allow(ctx, prefix, redis_rate.PerHour(10))).Allowed
	}
	equal(allowed, 10)
	verify(limiter.Reset(ctx, prefix))
	equal(must(limiter.AllowN(ctx, prefix, redis_rate.PerHour(10), 4)).Remaining, 6)
}

func together(workers int, work func()) {
	var group sync.WaitGroup
	for range workers {
		group.Go(work)
	}
	group.Wait()
}

func must[T any](value T, err error) T {
	verify(err)
	return value
}

func verify(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func check(holds bool, what any) {
	if !holds {
		log.Panic(what)
	}
}

func equal[T comparable](actual, expected T) {
	if actual != expected {
		log.Panicf("%v, but expected %v", actual, expected)
	}
}
