namespace Quorate.Tests.EndToEnd.Applications;

/// <summary>
/// Tests that migrate real ZooKeeper applications to Quorate, kill leaders, and migrate back. The full sequence takes minutes per
/// application, so those tests are explicit and only <c>bench/applications/run</c> starts them.
/// </summary>
[Slow]
public sealed class ApplicationTests
{
    /// <summary>
    /// This test never waits for a session to expire, so it can use a session timeout long enough for the slowest machine.
    /// </summary>
    [Fact(Timeout = 900_000)]
    public async Task Kafka_and_Solr_keep_their_sessions_and_data_through_a_migration_from_ZooKeeper_and_a_leader_failure()
    {
        Tools.NeedPackage(Tools.SolrPackage, "solr");
        await using var course = new Course(TimeSpan.FromMinutes(3), TestContext.Current.CancellationToken);
        await course.Start(new Kafka(course.Hosts, nodes: 1), new Solr(course.Hosts, nodes: 1));
        await course.Import();
        await course.KillLeaderOfEnsemble();
        await course.ReadHistory(leaders: 1);
        await course.Verify();
    }

    [Fact(Explicit = true)]
    public Task Migration_and_failover_work_with_Kafka()
    {
        Tools.NeedPackage(Tools.SolrPackage, "solr");
        return WholeCourse(static hosts => new Kafka(hosts, nodes: 3));
    }

    [Fact(Explicit = true)]
    public Task Migration_and_failover_work_with_Solr()
    {
        Tools.NeedPackage(Tools.SolrPackage, "solr");
        return WholeCourse(static hosts => new Solr(hosts, nodes: 2));
    }

    [Fact(Explicit = true)]
    public Task Migration_and_failover_work_with_Spark()
    {
        Tools.NeedPackage(Tools.SparkPackage, "spark");
        return WholeCourse(static hosts => new Spark(hosts));
    }

    [Fact(Explicit = true)]
    public Task Migration_and_failover_work_with_Flink()
    {
        Tools.NeedPackage(Tools.FlinkPackage, "flink");
        return WholeCourse(static hosts => new Flink(hosts));
    }

    [Fact(Explicit = true)]
    public Task Migration_and_failover_work_with_ClickHouse()
    {
        Tools.NeedClickHouse();
        return WholeCourse(static hosts => new ClickHouse(hosts));
    }

    [Fact(Explicit = true)]
    public Task Migration_and_failover_work_with_Hadoop()
    {
        Tools.NeedPackage(Tools.SolrPackage, "solr");
        return WholeCourse(static hosts => new Hadoop(hosts));
    }

    [Fact(Explicit = true)]
    public Task Migration_and_failover_work_with_Patroni()
    {
        Tools.NeedPatroni();
        return WholeCourse(static hosts => new Patroni(hosts));
    }

    private static async Task WholeCourse(Func<string, Application> create)
    {
        await using var course = new Course(TimeSpan.FromSeconds(20), TestContext.Current.CancellationToken);
        await course.Start(create(course.Hosts));
        await course.Import();
        await course.KillLeaderOfEnsemble();
        await course.KillLeaderOfApplication();
        await course.KillBothLeaders();
        await course.ReadHistory(leaders: 3);
        await course.Export();
        await course.KillLeaderOfApplication();
        await course.Verify();
    }
}
