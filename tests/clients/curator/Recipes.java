import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.CreateMode;

/** Curator's recipes and zkCli. The README one folder up explains the lines on stdin and stdout. */
public final class Recipes {
  static final BufferedReader ANSWERS = new BufferedReader(new InputStreamReader(System.in));
  static final String SERVERS = System.getenv("ZOOKEEPER");
  static final List<CuratorFramework> CLIENTS = new ArrayList<>();
  static String[] members;

  interface Step {
    void run(CuratorFramework client) throws Exception;
  }

  static void expect(boolean holds, Object what) {
    if (!holds) throw new AssertionError(what);
  }

  static void until(String what, Callable<Boolean> condition) throws Exception {
    for (long end = System.currentTimeMillis() + 60_000; !condition.call(); Thread.sleep(50)) {
      expect(System.currentTimeMillis() < end, "timeout: " + what);
    }
  }

  static void ask(String verb, String member) throws Exception {
    System.out.println(verb + " " + member);
    expect(ANSWERS.readLine().equals("done"), verb);
  }

  /** All clients repeat the step, while each member in turn is killed. Returns the number of steps. */
  static int underKills(Step step) throws Exception {
    var steps = new AtomicInteger();
    var threads = Executors.newCachedThreadPool();
    List<Future<Object>> running = new ArrayList<>();
    for (var client : CLIENTS) {
      running.add(threads.submit(() -> {
        for (; !threads.isShutdown(); steps.incrementAndGet()) step.run(client);
        return null;
      }));
    }
    for (String member : members) {
      for (String verb : List.of("kill", "start")) {
        ask(verb, member);
        int goal = steps.get() + 30;
        until("the clients go on", () -> steps.get() > goal || running.stream().anyMatch(Future::isDone));
      }
    }
    threads.shutdown();
    for (var one : running) one.get(60, TimeUnit.SECONDS);
    return steps.get();
  }

  static String mutex() throws Exception {
    var holders = new AtomicInteger();
    return underKills(client -> {
      var mutex = new InterProcessMutex(client, "/recipes/mutex");
      mutex.acquire();
      expect(holders.incrementAndGet() == 1, "two clients hold the mutex");
      client.checkExists().forPath("/recipes");
      holders.decrementAndGet();
      mutex.release();
    }) + " times held";
  }

  static String leader() throws Exception {
    return underKills(client -> {
      try (var latch = new LeaderLatch(client, "/recipes/leader")) {
        latch.start();
        expect(latch.await(60, TimeUnit.SECONDS), "a candidate never leads");
      }
    }) + " leaders";
  }

  /** An increment whose response is lost is repeated, so each kill may add one for each client. */
  static String counter() throws Exception {
    var retry = new RetryForever(10);
    int steps = underKills(client ->
        expect(new DistributedAtomicLong(client, "/recipes/counter", retry).increment().succeeded(), "increment"));
    CLIENTS.get(0).getZookeeperClient().getZooKeeper().sync("/", (code, path, context) -> {}, null);
    long value = new DistributedAtomicLong(CLIENTS.get(0), "/recipes/counter", retry).get().postValue();
    expect(value >= steps && value <= steps + members.length * CLIENTS.size(), value + " after " + steps);
    return value + " after " + steps + " increments";
  }

  static String cache() throws Exception {
    Map<String, String> written = new ConcurrentHashMap<>();
    var number = new AtomicInteger();
    try (var cache = CuratorCache.build(CLIENTS.get(0), "/recipes/cache")) {
      cache.start();
      underKills(client -> {
        int next = number.incrementAndGet();
        String path = "/recipes/cache/" + CLIENTS.indexOf(client) + "/" + next % 7;
        client.create().orSetData().creatingParentsIfNeeded().forPath(path, ("v" + next).getBytes());
        written.put(path, "v" + next);
      });
      until("the cache has every value", () -> written.keySet().stream().allMatch(path ->
          cache.get(path).map(node -> new String(node.getData())).orElse("").equals(written.get(path))));
    }
    return number + " writes";
  }

  static String containers() throws Exception {
    var client = CLIENTS.get(0);
    client.create().withTtl(100).withMode(CreateMode.PERSISTENT_WITH_TTL).forPath("/ttl");
    until("the empty container and the TTL node are deleted", () ->
        client.checkExists().forPath("/recipes/mutex") == null && client.checkExists().forPath("/ttl") == null);
    return "";
  }

  static String zkCli() throws Exception {
    var shell = new ProcessBuilder("java", "-cp", System.getProperty("java.class.path"),
        "org.apache.zookeeper.ZooKeeperMain", "-server", SERVERS).redirectErrorStream(true).start();
    shell.getOutputStream().write(String.join("\n", "create /cli one", "create -s -e /cli/n", "set /cli two",
        "get -s /cli", "ls -R /cli", "addauth digest ann:secret", "setAcl /cli auth::cdrwa", "getAcl /cli", "whoami",
        "getAllChildrenNumber /cli", "getEphemerals /", "deleteall /cli", "stat /cli", "quit\n").getBytes());
    shell.getOutputStream().close();
    String said = new String(shell.getInputStream().readAllBytes());
    for (String line : List.of("Created /cli/n0000000000", "\ntwo\n", "dataVersion = 1", "'digest,'ann:",
        "digest: ann", "[/cli/n0000000000]", "Node does not exist: /cli")) {
      expect(said.contains(line), line + " is missing in " + said);
    }
    return "";
  }

  static void run(String name, Callable<String> scenario) {
    try {
      System.out.println("pass " + name + " " + scenario.call());
    } catch (Exception | AssertionError error) {
      error.printStackTrace();
      System.out.println("fail " + name + " " + error.toString().replace('\n', ' '));
    }
  }

  public static void main(String[] arguments) {
    members = arguments[0].split(",");
    for (int i = 0; i < 3; ++i) {
      CLIENTS.add(CuratorFrameworkFactory.newClient(SERVERS, 20_000, 15_000, new RetryForever(100)));
      CLIENTS.get(i).start();
    }
    run("mutex", Recipes::mutex);
    run("leader", Recipes::leader);
    run("counter", Recipes::counter);
    run("cache", Recipes::cache);
    run("containers", Recipes::containers);
    run("zkcli", Recipes::zkCli);
    System.exit(0);
  }
}
