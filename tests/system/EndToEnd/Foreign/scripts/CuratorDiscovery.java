import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryOneTime;
import org.apache.curator.x.discovery.ServiceDiscoveryBuilder;
import org.apache.curator.x.discovery.ServiceInstance;
import org.apache.curator.x.discovery.ServiceInstanceBuilder;
import org.apache.curator.x.discovery.ServiceType;
import org.apache.curator.x.discovery.UriSpec;
import org.apache.curator.x.discovery.details.JsonInstanceSerializer;

/** Prints the instances of the service orders, and registers instances of the service stock, which outlast this program. */
public class CuratorDiscovery {
    public static void main(String[] arguments) throws Exception {
        try (var client = CuratorFrameworkFactory.newClient(arguments[0], 60000, 60000, new RetryOneTime(100))) {
            client.start();
            var discovery = ServiceDiscoveryBuilder.builder(Object.class).client(client).basePath("/services").build();
            discovery.queryForInstances("orders").stream().sorted(Comparator.comparing(ServiceInstance::getId)).forEach(found ->
                System.out.printf("found %s %s %s %s %s %s %s%n", found.getId(), found.getAddress(), found.getPort(), found.getSslPort(),
                    found.buildUriSpec(), found.getPayload(), found.isEnabled()));

            discovery.registerService(stock("a").build());
            discovery.registerService(stock("b").address("fd00::8").sslPort(8443).payload("text").build());
            discovery.registerService(stock("c").uriSpec(new UriSpec("{scheme}://{address}:{port}/{name}/{id}/{service-type}"))
                .payload(new HashMap<>(Map.of("zone", "b"))).build());
            discovery.registerService(stock("d").sslPort(8443).uriSpec(new UriSpec("{scheme}://{address}:{port}")).build());
            // The default serializer leaves out whether an instance is enabled.
            ServiceDiscoveryBuilder.builder(Object.class).client(client).basePath("/services")
                .serializer(new JsonInstanceSerializer<>(Object.class, false)).build().registerService(stock("e").enabled(false).build());
        }
        System.out.println("VERDICT ok");
    }

    private static ServiceInstanceBuilder<Object> stock(String id) throws Exception {
        return ServiceInstance.builder().name("stock").id(id).address("10.0.0.8").port(8080).serviceType(ServiceType.PERMANENT);
    }
}
