import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.TimeUnit;
import org.apache.solr.common.cloud.SolrZkClient;
import org.apache.solr.embedded.JettyConfig;
import org.apache.solr.embedded.JettySolrRunner;

/** One SolrCloud node with collections of two shards, while each member in turn is killed. */
public final class Cloud {
  static final BufferedReader ANSWERS = new BufferedReader(new InputStreamReader(System.in));
  static final String SERVERS = System.getenv("ZOOKEEPER");
  static final String NODE = """
      <solr><solrcloud><str name="host">127.0.0.1</str><int name="hostPort">${hostPort}</int>
      <str name="hostContext">solr</str><int name="zkClientTimeout">30000</int></solrcloud></solr>""";
  static final String CONFIG = """
      <config><luceneMatchVersion>9.0</luceneMatchVersion><schemaFactory class="ClassicIndexSchemaFactory"/>
      <updateHandler class="solr.DirectUpdateHandler2"><updateLog/></updateHandler>
      <requestHandler name="/select" class="solr.SearchHandler"/></config>""";
  static final String SCHEMA = """
      <schema name="ids" version="1.6"><fieldType name="string" class="solr.StrField"/>
      <fieldType name="long" class="solr.LongPointField" docValues="true"/><field name="id" type="string"/>
      <field name="_version_" type="long"/><uniqueKey>id</uniqueKey></schema>""";
  static String url;

  /** Repeats the request until its response contains `expected`. */
  static void request(String path, String json, String expected) throws Exception {
    var request = HttpRequest.newBuilder(URI.create(url + path)).header("Content-Type", "application/json");
    if (json != null) request.POST(HttpRequest.BodyPublishers.ofString(json));
    for (long end = System.currentTimeMillis() + 90_000; ; Thread.sleep(500)) {
      String body = HttpClient.newHttpClient().send(request.build(), HttpResponse.BodyHandlers.ofString()).body();
      if (body.replace(" ", "").contains(expected)) return;
      if (System.currentTimeMillis() > end) throw new AssertionError(path + ": " + body);
    }
  }

  static void createAndSearch(String name) throws Exception {
    request("/admin/collections?action=CREATE&numShards=2&collection.configName=ids&name=" + name, null, "\"success\"");
    request("/" + name + "/update?commit=true", "[{\"id\":\"a\"},{\"id\":\"b\"},{\"id\":\"c\"}]", "\"status\":0");
    request("/" + name + "/select?q=*:*", null, "\"numFound\":3");
  }

  static void run(Path home, String[] members) throws Exception {
    Files.writeString(home.resolve("solr.xml"), NODE);
    try (var store = new SolrZkClient.Builder().withUrl(SERVERS).withTimeout(30, TimeUnit.SECONDS).build()) {
      store.makePath("/configs/ids/solrconfig.xml", CONFIG.getBytes(), true);
      store.makePath("/configs/ids/schema.xml", SCHEMA.getBytes(), true);
    }
    System.setProperty("zkHost", SERVERS);
    var solr = new JettySolrRunner(home.toString(), new Properties(), JettyConfig.builder().build());
    solr.start();
    url = solr.getBaseUrl().toString();
    createAndSearch("first");
    System.out.println("pass collection");
    for (int i = 0; i < members.length; ++i) {
      for (String verb : List.of("kill", "start")) {
        System.out.println(verb + " " + members[i]);
        ANSWERS.readLine();
        request("/first/update?commit=true", "[{\"id\":\"a\"}]", "\"status\":0");
        if (verb.equals("kill")) createAndSearch("after" + i);
      }
    }
    System.out.println("pass lost-member");
    request("/admin/zookeeper/status", null, "\"status\":\"green\"");
    System.out.println("pass status");
  }

  public static void main(String[] arguments) throws Exception {
    Path home = Files.createTempDirectory("keelson-solr-");
    try {
      run(home, arguments[0].split(","));
    } catch (Exception | AssertionError error) {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
    }
    new ProcessBuilder("rm", "-rf", home.toString()).start().waitFor();
    Runtime.getRuntime().halt(0);
  }
}
