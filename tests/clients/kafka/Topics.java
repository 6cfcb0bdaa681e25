import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Topics BROKERS NEW_TOPIC REPLICAS: creates and fills a topic, and then reads all topics whole. */
public final class Topics {
  static final int MESSAGES = 200;

  public static void main(String[] arguments) throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0], "auto.offset.reset", "earliest");
    try (var admin = Admin.create(settings);
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      short replicas = Short.parseShort(arguments[2]);
      while (admin.describeCluster().nodes().get().size() != replicas) Thread.sleep(200);
      admin.createTopics(List.of(new NewTopic(arguments[1], 5, replicas))).all().get();
      for (int i = 0; i < MESSAGES; ++i) {
        producer.send(new ProducerRecord<>(arguments[1], "k" + i, arguments[1] + i)).get();
      }
      Set<String> topics = admin.listTopics().names().get();
      consumer.assign(topics.stream().flatMap(topic -> consumer.partitionsFor(topic).stream())
          .map(one -> new TopicPartition(one.topic(), one.partition())).toList());
      Set<String> values = new HashSet<>();
      while (values.size() < MESSAGES * topics.size()) {
        consumer.poll(Duration.ofSeconds(1)).forEach(message -> values.add(message.value()));
      }
      System.out.println(values.size());
    }
  }
}
