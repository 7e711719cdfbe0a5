import java.util.List;
import org.apache.spark.SparkConf;
import org.apache.spark.api.java.JavaSparkContext;

/** Runs a small job again and again, and prints each result. Argument: the URL of the masters. */
public class SparkJobs {
    public static void main(String[] arguments) throws Exception {
        var context = new JavaSparkContext(new SparkConf().setMaster(arguments[0]).setAppName("count")
            .set("spark.ui.enabled", "false").set("spark.driver.host", "127.0.0.1").set("spark.executor.memory", "512m")
            .set("spark.executor.extraJavaOptions", "-XX:+UseSerialGC -XX:TieredStopAtLevel=1"));
        context.setLogLevel("WARN");
        while (true) {
            System.out.println("counted " + context.parallelize(List.of(1, 2, 3), 1).count());
            Thread.sleep(2000);
        }
    }
}
