import com.sun.net.httpserver.HttpServer;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Executors;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/** Kafka's own clients behind an HTTP port. Arguments: the port, and the brokers with commas. */
public class KafkaClient {
    static final int PARTITIONS = 3;
    static Map<String, Object> settings;
    static int brokers;
    static Admin admin;
    static Producer<String, String> producer;

    public static void main(String[] arguments) throws Exception {
        brokers = arguments[1].split(",").length;
        settings = Map.of("bootstrap.servers", arguments[1], "acks", "all", "request.timeout.ms", 10000, "default.api.timeout.ms", 10000,
            "delivery.timeout.ms", 20000, "max.block.ms", 5000, "retry.backoff.ms", 500, "auto.offset.reset", "earliest");
        admin = Admin.create(settings);
        producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        var server = HttpServer.create(new InetSocketAddress("127.0.0.1", Integer.parseInt(arguments[0])), 0);
        server.setExecutor(Executors.newCachedThreadPool());
        server.createContext("/", exchange -> {
            var path = exchange.getRequestURI().getPath().split("/");
            var status = 200;
            Object answer;
            try {
                answer = answer(path[1], path[path.length - 1]);
            } catch (Exception error) {
                status = 500;
                answer = error;
            }
            exchange.sendResponseHeaders(status, 0);
            exchange.getResponseBody().write(answer.toString().getBytes());
            exchange.close();
        });
        server.start();
    }

    /** Answers a request. Those that change topics answer whether the change is visible, so the caller repeats them. */
    static Object answer(String verb, String argument) throws Exception {
        switch (verb) {
            case "write":
                return producer.send(new ProducerRecord<>("numbers", argument, argument)).get();
            case "read":
                return read();
            case "controller":
                var controller = admin.describeCluster().controller().get();
                return controller == null ? -1 : controller.id();
            case "inSync":
                return admin.describeCluster().nodes().get().size() == brokers
                    && admin.describeTopics(List.of("numbers")).allTopicNames().get().get("numbers").partitions().stream()
                        .allMatch(partition -> partition.isr().size() == brokers);
            case "create":
                if (!exists(argument))
                    admin.createTopics(List.of(new NewTopic(argument, PARTITIONS, (short) brokers))).all().get();
                return exists(argument);
            case "delete":
                if (exists(argument))
                    admin.deleteTopics(List.of(argument)).all().get();
                return !exists(argument);
            default:
                throw new IllegalArgumentException(verb);
        }
    }

    static boolean exists(String topic) throws Exception {
        return admin.listTopics().names().get().contains(topic);
    }

    static String read() {
        var lines = new StringBuilder();
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            var partitions = consumer.partitionsFor("numbers").stream().map(it -> new TopicPartition("numbers", it.partition())).toList();
            consumer.assign(partitions);
            var ends = consumer.endOffsets(partitions);
            while (partitions.stream().anyMatch(partition -> consumer.position(partition) < ends.get(partition)))
                for (var record : consumer.poll(Duration.ofSeconds(1)))
                    lines.append(record.value()).append('\n');
        }
        return lines.toString();
    }
}
