namespace Quorate.Tests.Kubernetes;

/// <summary>Tests of the example manifests that ship alongside the Helm chart.</summary>
public sealed class ExampleStories
{
    /// <summary>The digest of the superuser credentials "super:test".</summary>
    private const string SuperDigest = "super:D/InIHSb7yEEbrWz8b9l71RjZJU=";

    [Fact]
    public async Task The_witness_sidecar_releases_the_lock_of_a_dead_client_long_before_its_session_would_expire()
    {
        await using var release = await Release.Start("witness");
        var home = release.Home;
        var example = await File.ReadAllTextAsync($"{Deploy}/witness-sidecar.yaml", Cancel);
        await home.Apply(example.Replace("image: billing:1.0", """
            image: localhost/client:1
                      args: [hold]
                      resources: { requests: { cpu: 30m }, limits: { memory: 100Mi } }
            """, StringComparison.Ordinal));

        var started = 3;
        await End("kill -KILL $process");
        await End("kill -USR1 $process");   // makes the test client run out of memory
        await End("kubectl delete pod $pod --wait=false");
        await End("kubectl delete pod $pod --force");
        await End("kill -USR2 $process; kubectl delete pod $pod --grace-period 5 --wait=false", graceSeconds: 5);

        async Task End(string command, int graceSeconds = 0)
        {
            await Until("all instances run", () => home.Said("billing-*", "waits").Count == started);
            await home.Read("kubectl rollout status deployment/billing");
            var pods = (await home.Field("pods -l app=billing", ".items[*].metadata.name")).Split(' ');
            var holder = pods.MaxBy(pod => home.Said(pod, "holds").LastOrDefault()?.At)!;
            var process = await home.ProcessOf(holder);
            var began = Now;
            await home.Type($"pod={holder} process={process}; {command}");
            await Until("another instance holds the lock", () => home.Said("billing-*", "holds", began).Count > 0);
            Assert.InRange((home.Said("billing-*", "holds", began)[0].At - began).TotalSeconds - graceSeconds, 0, 10);
            started++;
        }
    }

    [Fact]
    public async Task The_Docker_Compose_cluster_keeps_its_data_and_serves_Curator_after_restarts_and_a_deleted_volume()
    {
        // Docker gets its own network namespace, so that its firewall rules do not conflict with those of the pods.
        var engine = await Succeeds(Shell(
            "unshare --net dockerd --oom-score-adjust 0 --containerd /run/containerd/containerd.sock &>log/dockerd & echo $!"));
        await Until("Docker runs", async () => (await Shell("docker info")).Exit == 0);
        var onHost = $"nsenter --net --target {engine}";
        await Succeeds(Shell($"{onHost} ip link set lo up; docker load -qi quorate.tar"));
        await RunSingleContainer();
        await ReplaceContainer("--env QUORATE_DATA_DIR=/volume/quorate --env QUORATE_CLIENT_PORT=2199 --env QUORATE_CLOSED=true "
            + $"--env QUORATE_DIGEST_AUTHENTICATION_PROVIDER_SUPER_DIGEST={SuperDigest}", arguments: "");
        await ReplaceContainer(options: "", "serve");
        var curator = await Succeeds(Shell(
            $"{onHost} java @/var/tmp/curator/options 127.0.0.1:2181,127.0.0.1:2182,127.0.0.1:2183 &>>log/curator & echo $!"));
        try
        {
            await Compose("up --wait");
            await Compose("exec -T quorate1 quorate hook check-serving");
            await Compose("exec -T quorate1 quorate status");
            await Compose("exec -T quorate1 quorate create /curator x");
            await CuratorWrites();

            await Compose("down");
            await Succeeds(Shell("docker volume rm deploy_data3"));
            await Compose("up --wait");
            await Compose("exec -T quorate3 quorate ls /curator");
            await Compose("restart");
            await CuratorWrites();
        }
        finally
        {
            await Compose("logs &>log/compose");
            await Compose("down --volumes");
            await Shell($"kill {curator} {engine}");
        }

        static Task<string> Compose(string arguments)
        {
            Note($"$ docker compose {arguments}");
            return Succeeds(Shell($"docker-compose --progress quiet -f {Deploy}/compose.yaml {arguments}"));
        }

        static async Task CuratorWrites()
        {
            await Succeeds(Shell("truncate --size 0 log/curator"));
            await Until("Curator writes", async () => (await Shell("test $(grep -c wrote log/curator) -gt 6")).Exit == 0);
        }
    }

    private static async Task RunSingleContainer()
    {
        var guide = await File.ReadAllLinesAsync($"{Deploy}/../docs/operating/install.md", Cancel);
        await Succeeds(Shell(Line("docker run")));
        await Until("the container of the guide is healthy", async () => (await Shell(Line("docker exec"))).Exit == 0);
        await Succeeds(Shell("docker rm --force quorate"));

        string Line(string start) => guide.Single(line => line.StartsWith(start, StringComparison.Ordinal));
    }

    /// <summary>
    /// Runs the image with a custom data directory, port and required authentication. Then replaces the container, and checks that the data
    /// has survived.
    /// </summary>
    private static async Task ReplaceContainer(string options, string arguments)
    {
        await Succeeds(Shell($"""
            rm -rf own; install -d -o 65532 own/conf own/volume
            printf '%s\n' dataDir=/volume/quorate clientPort=2199 quorate.closed=true \
                DigestAuthenticationProvider.superDigest={SuperDigest} >own/conf/zoo.cfg
            """));
        const string Client = "docker exec --env QUORATE_SERVER=localhost:2199 own quorate", Login = "--auth digest:super:test";
        await Start();
        await Succeeds(Shell($"{Client} create /kept yes {Login}; docker stop own; docker rm --volumes own"));
        await Start();
        Assert.Equal("yes", await Succeeds(Shell($"{Client} get /kept {Login}")));
        Assert.NotEqual(0, (await Shell($"{Client} get /kept --wait 2")).Exit);
        Assert.Contains("/volume/quorate", await Succeeds(Shell("docker exec own quorate status")), StringComparison.Ordinal);
        Assert.DoesNotContain("not on a volume", await Succeeds(Shell("docker logs own")), StringComparison.Ordinal);
        await Succeeds(Shell("docker rm --force --volumes own"));

        async Task Start()
        {
            await Succeeds(Shell("docker run --detach --name own --volume $PWD/own/conf:/conf:ro --volume $PWD/own/volume:/volume "
                + $"{options} $(docker images --quiet quorate) {arguments}"));
            await Until("Docker finds the container healthy",
                async () => await Succeeds(Shell("docker inspect --format {{.State.Health.Status}} own")) == "healthy");
        }
    }
}
