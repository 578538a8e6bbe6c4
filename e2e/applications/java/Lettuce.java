import module java.base;

import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.KeyValue;
import io.lettuce.core.LettuceFutures;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisFuture;
import io.lettuce.core.ScanArgs;
import io.lettuce.core.ScanIterator;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.SetArgs;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.api.async.RedisClusterAsyncCommands;
import io.lettuce.core.cluster.api.sync.RedisClusterCommands;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;

final int COUNT = 100;
/** Clients of different kinds have different keys. */
String prefix;
final Duration WAIT = Duration.ofSeconds(60);

/**
 * Uses Lettuce as applications do, with the address in REDIS_URL. The argument is `plain`,
 * `cluster` or `secure`, which is a cluster client with TLS.
 */
void main(String[] arguments) throws Exception {
    prefix = "app:lettuce-" + arguments[0] + ":";
    var address = System.getenv("REDIS_URL");
    if (!arguments[0].equals("plain")) {
        var client = RedisClusterClient.create(address);
        var connection = client.connect();
        connection.setTimeout(WAIT);
        equal(client.getPartitions().size(), 3);
        keys(connection.sync(), connection.async());
        messages(client.connectPubSub(), connection.sync());
        end(client);
    } else {
        var client = RedisClient.create(address);
        var connection = client.connect();
        connection.setTimeout(WAIT);
        keys(connection.sync(), connection.async());
        transactions(connection, client.connect());
        messages(client.connectPubSub(), connection.sync());
        end(client);
    }
}

void keys(RedisClusterCommands<String, String> client, RedisClusterAsyncCommands<String, String> async) {
    var expected = new TreeMap<String, String>();
    for (int index = 0; index < COUNT; index++) {
        expected.put(prefix + "key:" + index, "" + index);
    }
    equal(client.mset(expected), "OK");
    var replies = new ArrayList<RedisFuture<Long>>();
    for (var entry : expected.entrySet()) {
        replies.add(async.incr(entry.getKey()));
        entry.setValue("" + (Integer.parseInt(entry.getValue()) + 1));
    }
    equal(LettuceFutures.awaitAll(WAIT, replies.toArray(RedisFuture[]::new)), true);
    var read = new TreeMap<String, String>();
    for (KeyValue<String, String> pair : client.mget(expected.keySet().toArray(String[]::new))) {
        read.put(pair.getKey(), pair.getValue());
    }
    equal(read, expected);
    var found = new TreeSet<String>();
    ScanIterator.scan(client, ScanArgs.Builder.matches(prefix + "key:*").limit(10)).forEachRemaining(found::add);
    equal(found, expected.keySet());
    equal(client.del(expected.keySet().toArray(String[]::new)), (long) COUNT);

    equal(client.set(prefix + "lock", "me", SetArgs.Builder.nx().ex(60)), "OK");
    equal(client.set(prefix + "lock", "you", SetArgs.Builder.nx().ex(60)), null);
    var unlock = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0";
    equal(client.eval(unlock, ScriptOutputType.INTEGER, new String[] {prefix + "lock"}, "me"), 1L);
    client.hset(prefix + "user", Map.of("name", "Ada", "born", "1815"));
    equal(client.hgetall(prefix + "user"), Map.of("name", "Ada", "born", "1815"));
    client.zadd(prefix + "scores", 1.5, "a");
    equal(client.zrangeWithScores(prefix + "scores", 0, -1).getFirst().getScore(), 1.5);
}

void transactions(
        StatefulRedisConnection<String, String> connection, StatefulRedisConnection<String, String> other) {
    var client = connection.sync();
    for (boolean disturbed : new boolean[] {false, true}) {
        client.set(prefix + "{bank}:a", "100");
        client.watch(prefix + "{bank}:a");
        if (disturbed) {
            other.sync().set(prefix + "{bank}:a", "0");
        }
        client.multi();
        client.decrby(prefix + "{bank}:a", 30);
        client.incrby(prefix + "{bank}:b", 30);
        equal(client.exec().wasDiscarded(), disturbed);
    }
    equal(client.get(prefix + "{bank}:a"), "0");
    equal(client.get(prefix + "{bank}:b"), "30");
}

void messages(
        StatefulRedisPubSubConnection<String, String> subscriber, RedisClusterCommands<String, String> client)
        throws InterruptedException {
    var received = new LinkedBlockingQueue<String>();
    subscriber.addListener(new RedisPubSubAdapter<>() {
        @Override
        public void message(String channel, String message) {
            received.add(message);
        }
    });
    subscriber.sync().subscribe(prefix + "news");
    for (int index = 0; index < COUNT; index++) {
        client.publish(prefix + "news", "" + index);
    }
    for (int index = 0; index < COUNT; index++) {
        equal(received.take(), "" + index);
    }
}

void end(AbstractRedisClient client) {
    client.shutdown(Duration.ZERO, WAIT);
}

void equal(Object actual, Object expected) {
    if (!Objects.equals(actual, expected)) {
        throw new AssertionError(actual + ", but expected " + expected);
    }
}
