namespace Quorate.Tests.Kubernetes;

/// <summary>End-to-end tests that install the Helm chart in different ways and with different values.</summary>
public sealed class InstallStories
{
    [Fact]
    public async Task An_installed_chart_passes_helm_test_and_keeps_its_data_through_leader_deletion_and_a_reinstall()
    {
        await using var release = await Release.Start("install", @"--set 'config.admin\.serverPort=2170'");
        var clients = await Workload.Start(release);
        await release.Home.Type("helm test quorate");
        await release.Quorate("create /kept yes --server quorate:2181");
        var http = $"kubectl get --raw /api/v1/namespaces/{release.Home.Name}/pods/quorate-0:8080/proxy";
        await release.Home.Read($"{http}/metrics");
        Assert.NotEqual(0, (await release.Home.Try($"{http}/api/znode/")).Exit);
        await AssertConsoleNeedsPortForwarding(release.Home);
        Assert.Contains("\"level\":", release.Home.Log("quorate-0"), StringComparison.Ordinal);
        Assert.DoesNotContain("unknown key", release.Home.Log("quorate-0"), StringComparison.OrdinalIgnoreCase);

        await release.Home.Recreate($"pod/quorate-{await release.Leader()}");
        await release.AwaitHealthy(3);
        await clients.AssertUndisturbed();

        await release.Uninstall();
        await release.Home.Type("kubectl delete pvc data-quorate-0");
        await release.AssertInstallRefused("--set members=1", "without the volumes data-quorate-1, data-quorate-2");
        await release.Install();
        Assert.Equal("yes", await release.Quorate("get /kept"));
    }

    [Fact]
    public async Task A_TLS_only_install_rejects_clients_without_a_certificate_but_passes_helm_test()
    {
        await using var release = await Release.Prepare("values");
        var home = release.Home;
        await home.Read($"""
            cd "$(mktemp -d -p .)"
            openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out ca.crt -subj /CN=quorate \
                -days 365 -addext 'subjectAltName=DNS:quorate-0.{home.Name}.svc'
            cat key ca.crt >tls-combined.pem
            kubectl create secret generic clients --from-file ca.crt --from-file tls-combined.pem
            kubectl create priorityclass {home.Name} --value 0
            """);
        await release.Install(
            "--set members=1,clientTls.existingSecret=clients,config.snapCount=2000000,networkPolicy.enabled=true "
            + $"--set podSecurityContext.runAsUser=1234,podLabels.team=a,podAntiAffinity=required,priorityClassName={home.Name}");

        var list = $"ls --server {release.Servers} --tls-ca /tls/clients/ca.crt";
        await release.Quorate($"{list} --tls-cert /tls/clients/tls-combined.pem --wait 120");
        Assert.NotEqual(0, (await home.Try($"kubectl exec quorate-0 -- quorate {list}")).Exit);
        Assert.NotEqual(0, (await Shell($": </dev/tcp/{await home.Field("pod/quorate-0", ".status.podIP")}/2181")).Exit);
        Assert.Equal("1234", await home.Read($"ps -o uid= {await home.ProcessOf("quorate-0")}"));
        Assert.Equal(home.Name, await home.Field("pods -l team=a,app.kubernetes.io/name=quorate", ".items[0].spec.priorityClassName"));
        await home.Type("helm test quorate");
    }

    /// <summary>
    /// The test cluster has one node and does not enforce NetworkPolicy, so this test cannot check anti-affinity or the network policy.
    /// ManifestTests covers both.
    /// </summary>
    [Fact]
    public async Task The_production_Helm_values_require_client_certificates_and_enable_backups()
    {
        await using var release = await Release.Prepare("production");
        var (home, applications) = (release.Home, release.Applications);
        var keys = $"/var/tmp/{home.Name}";
        var hosts = string.Join(',', Enumerable.Range(0, 3).Select(pod => $"DNS:quorate-{pod}.{home.Name}.svc"));
        await home.Type($"""
            mkdir {keys}; cd {keys}
            eval "$(sed -n '/^openssl.*CN=clients-ca/,/> billing.pem/p' {Deploy}/../docs/operating/security.md |
                sed 's/DNS:host1,DNS:host2,DNS:host3/{hosts}/')"
            eval "$(grep '^kubectl create secret' {Deploy}/chart/README.md)"
            chmod -R a+rX .
            """);
        var notes = await release.Install($"-f {Deploy}/chart/values-production.yaml --set podAntiAffinity=preferred");
        Assert.DoesNotContain("WARNING", notes, StringComparison.Ordinal);
        await home.Type($"kubectl label namespace {applications.Name} quorate-client=true");

        var tls = $"--server {release.Servers} --tls-ca {keys}/clients-ca.pem";
        await applications.StartClient("billing", release.Servers, "sleep 3600", keys);
        await applications.Read("kubectl wait --for condition=Ready pod/billing --timeout 5m");
        await applications.Type($"kubectl exec billing -- quorate create /kept yes {tls} --tls-cert {keys}/billing.pem --wait 120");
        Assert.NotEqual(0, (await applications.Try($"kubectl exec billing -- quorate get /kept {tls}")).Exit);
        foreach (var address in (await home.Field("pods -l app.kubernetes.io/name=quorate", ".items[*].status.podIP")).Split(' '))
            Assert.NotEqual(0, (await Shell($": </dev/tcp/{address}/2181")).Exit);

        await home.Type("kubectl create job now --from cronjob/quorate-backup");
        await Until("the job has made a backup", () => home.Log("now-*").Contains("Wrote /backups/", StringComparison.Ordinal));
        await home.Recreate("pods -l app.kubernetes.io/name=quorate");
        await release.AwaitHealthy(3);
        var read = $"kubectl exec billing -- quorate get /kept {tls} --tls-cert {keys}/billing.pem --wait 120";
        Assert.Equal("yes", await applications.Type(read));
        Assert.Equal("yes", await release.Quorate("get /kept --dir /data/quorate"));
        await home.Type("helm test quorate");
    }

    [Fact]
    public async Task A_cluster_deployed_with_helm_template_serves_clients_and_takes_a_large_backup_without_pod_restarts()
    {
        await using var release = await Release.Prepare("template");
        var home = release.Home;
        var render = $"helm template quorate {Deploy}/chart --skip-tests {Release.SmallRequests} --set backup.schedule=@yearly";
        await home.Type($"{render} | kubectl apply -f -");
        await release.AwaitHealthy(3);
        await release.Applications.StartClient("filler", $"quorate.{home.Name}:2181", "python3 -u /client.py fill 400000 500");
        await Until("the tree is large", () => release.Applications.Said("filler", "filled").Count > 0);

        await release.Quorate("snapshot --to - >large.backup", pod: 1);
        await home.Type("kubectl create job now --from cronjob/quorate-backup");
        await Until("the job has made a backup", () => home.Log("now-*").Contains("Wrote /backups/", StringComparison.Ordinal));

        await home.Read("test $(stat -c %s large.backup) -gt 100000000");
        Assert.Equal("0 0 0", await home.Field("pods -l app.kubernetes.io/name=quorate", "..restartCount"));
    }

    private static async Task AssertConsoleNeedsPortForwarding(Space home)
    {
        var root = await home.Type($"""
            env kubectl -n {home.Name} port-forward quorate-0 2170 >/dev/null &
            trap "kill $!" EXIT
            curl --silent --fail --noproxy localhost --retry 60 --retry-delay 1 --retry-all-errors http://localhost:2170/api/znode/
            """);
        Assert.Contains("kept", root, StringComparison.Ordinal);
        Assert.NotEqual(0, (await Shell($": </dev/tcp/{await home.Field("pod/quorate-0", ".status.podIP")}/2170")).Exit);
    }
}
