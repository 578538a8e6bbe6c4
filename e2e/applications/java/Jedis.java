import module java.base;

import redis.clients.jedis.AbstractPipeline;
import redis.clients.jedis.AbstractTransaction;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.JedisPubSub;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.RedisClusterClient;
import redis.clients.jedis.Response;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.params.SetParams;
import redis.clients.jedis.util.JedisURIHelper;

final int COUNT = 100;
/** Clients of different kinds have different keys. */
String prefix;

/**
 * Uses Jedis as applications do, with the address in REDIS_URL. The argument is `plain`,
 * `cluster` or `secure`, which is a cluster client with TLS.
 */
void main(String[] arguments) throws Exception {
    prefix = "app:jedis-" + arguments[0] + ":";
    var address = URI.create(System.getenv("REDIS_URL"));
    try (var client = arguments[0].equals("plain") ? RedisClient.create(address) : cluster(address)) {
        keys(client);
        if (client instanceof RedisClient) {
            transactions(client);
        }
        messages(client);
        queue(client);
    }
}

UnifiedJedis cluster(URI address) {
    var login = DefaultJedisClientConfig.builder()
            .user(JedisURIHelper.getUser(address))
            .password(JedisURIHelper.getPassword(address))
            .ssl(JedisURIHelper.isRedisSSLScheme(address))
            .build();
    var nodes = Set.of(JedisURIHelper.getHostAndPort(address));
    return RedisClusterClient.builder().nodes(nodes).clientConfig(login).build();
}

void keys(UnifiedJedis client) {
    var expected = new HashMap<String, String>();
    var replies = new HashMap<String, Response<Long>>();
    try (AbstractPipeline pipeline = client.pipelined()) {
        for (int index = 0; index < COUNT; index++) {
            String key = prefix + "key:" + index;
            pipeline.set(key, "" + index, SetParams.setParams().ex(60));
            replies.put(key, pipeline.incr(key));
            expected.put(key, "" + (index + 1));
        }
    }
    replies.forEach((key, reply) -> equal("" + reply.get(), expected.get(key)));
    expected.forEach((key, value) -> equal(client.get(key), value));
    var found = new TreeSet<String>();
    var scan = client.scanIteration(10, prefix + "key:*");
    while (!scan.isIterationCompleted()) {
        found.addAll(scan.nextBatchList());
    }
    equal(found, new TreeSet<>(expected.keySet()));
    if (client instanceof RedisClient) {
        String[] names = expected.keySet().toArray(String[]::new);
        equal(client.mget(names), new ArrayList<>(expected.values()));
        equal(client.del(names), (long) COUNT);
    }
    client.hset(prefix + "user", Map.of("name", "Ada", "born", "1815"));
    equal(client.hgetAll(prefix + "user"), Map.of("name", "Ada", "born", "1815"));
    client.zadd(prefix + "scores", Map.of("a", 1.5, "b", 2.0));
    equal(client.zrange(prefix + "scores", 0, -1), List.of("a", "b"));
    equal(client.zscore(prefix + "scores", "a"), 1.5);
}

void transactions(UnifiedJedis client) {
    try (AbstractTransaction transaction = client.transaction(false)) {
        transaction.watch(prefix + "{bank}:a");
        transaction.multi();
        transaction.set(prefix + "{bank}:a", "70");
        transaction.incrBy(prefix + "{bank}:b", 30);
        equal(transaction.exec(), List.of("OK", 30L));
    }
    try (AbstractTransaction transaction = client.transaction(false)) {
        transaction.watch(prefix + "{bank}:a");
        client.set(prefix + "{bank}:a", "0");
        transaction.multi();
        transaction.set(prefix + "{bank}:a", "50");
        equal(transaction.exec(), null);
    }
    var script = "redis.call('INCRBY', KEYS[1], ARGV[1]) return {KEYS[1], redis.call('GET', KEYS[1])}";
    equal(client.eval(script, List.of(prefix + "{bank}:a"), List.of("5")), List.of(prefix + "{bank}:a", "5"));
}

void messages(UnifiedJedis client) throws Exception {
    var received = new TreeSet<String>();
    var sent = new TreeSet<String>();
    var subscribed = new CountDownLatch(1);
    var subscriber = new JedisPubSub() {
        @Override
        public void onSubscribe(String channel, int channels) {
            subscribed.countDown();
        }

        @Override
        public void onMessage(String channel, String message) {
            received.add(message);
            if (received.size() == COUNT) {
                unsubscribe();
            }
        }
    };
    var thread = new Thread(() -> client.subscribe(subscriber, prefix + "news"));
    thread.start();
    subscribed.await();
    for (int index = 0; index < COUNT; index++) {
        client.publish(prefix + "news", "" + index);
        sent.add("" + index);
    }
    thread.join();
    // Cluster clients publish at several nodes, so the order can change.
    equal(received, sent);
}

void queue(UnifiedJedis client) throws Exception {
    var worker = new Thread(() -> {
        for (int index = 0; index < COUNT; index++) {
            client.lpush(prefix + "done", client.brpop(0, prefix + "jobs").get(1));
        }
    });
    worker.start();
    for (int index = 0; index < COUNT; index++) {
        client.lpush(prefix + "jobs", "" + index);
    }
    worker.join();
    equal(client.llen(prefix + "done"), (long) COUNT);
    equal(client.lindex(prefix + "done", 0), "" + (COUNT - 1));
}

void equal(Object actual, Object expected) {
    if (!Objects.equals(actual, expected)) {
        throw new AssertionError(actual + ", but expected " + expected);
    }
}
