import org.apache.flink.api.common.functions.*;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.api.java.functions.KeySelector;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.v2.DiscardingSink;

/** Counts a sequence in keyed state, and prints a number that is missing or comes twice. */
public class FlinkJob {
    public static void main(String[] arguments) throws Exception {
        var environment = StreamExecutionEnvironment.getExecutionEnvironment();
        environment.enableCheckpointing(2000);
        environment.fromSequence(0, 1_000_000).map(new Slow()).keyBy(new SameKey()).map(new Count()).sinkTo(new DiscardingSink<>());
        environment.executeAsync("count");
    }

    static class Slow implements MapFunction<Long, Long> {
        public Long map(Long number) throws Exception {
            Thread.sleep(100);
            return number;
        }
    }

    static class SameKey implements KeySelector<Long, Integer> {
        public Integer getKey(Long number) { return 0; }
    }

    static class Count extends RichMapFunction<Long, Long> {
        public Long map(Long number) throws Exception {
            var count = getRuntimeContext().getState(new ValueStateDescriptor<>("count", Long.class));
            long expected = count.value() == null ? 0 : count.value();
            if (number != expected)
                System.out.println("wrong " + number + " instead of " + expected);
            else if (number % 100 == 0)
                System.out.println("counted " + number);
            count.update(number + 1);
            return number;
        }
    }
}
