using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Quorate.Tests.Kubernetes;

/// <summary>A parsed log line of a test client: its timestamp, and the text after the keyword.</summary>
internal sealed record Remark(DateTimeOffset At, string Details);

/// <summary>A Kubernetes namespace owned by one test, with helpers to run commands and client pods in it.</summary>
internal sealed class Space(string name) : IAsyncDisposable
{
    public string Name => name;

    /// <summary>Creates a namespace that enforces the given Pod Security level.</summary>
    public static async Task<Space> Create(string name, string level)
    {
        var space = new Space(name);
        await space.Read($"kubectl create namespace {name}");
        await space.Enforce(level);
        await space.Read("kubectl wait --for create serviceaccount/default --timeout 5m");
        return space;
    }

    public Task Enforce(string level) => Read($"kubectl label --overwrite namespace {name} pod-security.kubernetes.io/enforce={level}");

    /// <summary>Runs a command in which kubectl and helm use this namespace.</summary>
    public Task<(int Exit, string Output)> Try(string command) =>
        Shell($$"""export HELM_NAMESPACE={{name}}; kubectl() { command kubectl -n {{name}} "$@"; }; {{command}}""");

    /// <summary>Returns the output of a command that must succeed.</summary>
    public Task<string> Read(string command) => Succeeds(Try(command));

    /// <summary>Runs a command that a user would type, logs it in the test output, and requires that it succeeds.</summary>
    public Task<string> Type(string command)
    {
        Note($"$ {command}");
        return Read(command);
    }

    public Task Apply(string manifest) => Read($"kubectl create --validate=false -f - <<'END'\n{manifest}\nEND");

    public Task<string> Field(string resource, string path) => Read($"kubectl get {resource} -o 'jsonpath={{{path}}}'");

    /// <summary>
    /// Deletes the given pods or PersistentVolumeClaims, so that their StatefulSet recreates them, and waits until the old objects are
    /// gone.
    /// </summary>
    /// <remarks>
    /// This polls by UID, because <c>kubectl delete --wait</c> in 1.34 can miss the deletion and then wait forever for the recreated object
    /// to disappear (kubernetes/kubernetes#135562).
    /// </remarks>
    public async Task Recreate(string resources)
    {
        var old = await Uids(resources);
        await Type($"kubectl delete {resources} --wait=false");
        await Until("the deleted objects are gone", async () => !(await Uids("pods,pvc")).Intersect(old).Any());

        async Task<string[]> Uids(string selected) => (await Field(selected, "..metadata.uid")).Split(' ');
    }

    /// <summary>Returns the PID, as seen on the node, of the main process in the given pod's first container.</summary>
    public async Task<string> ProcessOf(string pod)
    {
        var container = Path.GetFileName(await Field($"pod/{pod}", ".status.containerStatuses[0].containerID"));
        return await File.ReadAllTextAsync($"/run/containerd/io.containerd.runtime.v2.task/k8s.io/{container}/init.pid", Cancel);
    }

    /// <summary>
    /// Runs the given command in a new, non-restarting pod of the test client image. The node's directories in <paramref name="folders"/>
    /// are mounted read-only.
    /// </summary>
    public Task StartClient(string pod, string servers, string command, params string[] folders)
    {
        var mounts = folders.Select(static (path, number) => new { name = $"v{number}", mountPath = path, readOnly = true });
        var volumes = folders.Select(static (path, number) => new { name = $"v{number}", hostPath = new { path } });
        return Apply($$"""
            apiVersion: v1
            kind: Pod
            metadata: { name: {{pod}} }
            spec:
              restartPolicy: Never
              terminationGracePeriodSeconds: 1
              volumes: {{JsonSerializer.Serialize(volumes)}}
              containers:
                - name: client
                  image: localhost/client:1
                  command: {{JsonSerializer.Serialize(command.Split(' '))}}
                  env: [{ name: ConnectionStrings__quorate, value: "{{servers}}" }]
                  resources: { requests: { cpu: 30m } }
                  volumeMounts: {{JsonSerializer.Serialize(mounts)}}
            """);
    }

    /// <summary>Returns the logs of all current and deleted pods whose name matches a pattern, which may contain a *.</summary>
    public string Log(string pod) => string.Concat(
        Directory.GetDirectories("/var/log/kept", $"{name}_{pod}_*")
            .SelectMany(static folder => Directory.GetFiles(folder, "*.log", SearchOption.AllDirectories))
            .Select(File.ReadAllText));

    /// <summary>Returns the clients' log lines that begin with a given word and are newer than <c>since</c>, in time order.</summary>
    public List<Remark> Said(string pod, string word, DateTimeOffset since = default) =>
    [
        .. from line in Regex.Matches(Log(pod), $@" F (\d+) {word}\b ?(.*)\n")
           let at = DateTimeOffset.FromUnixTimeMilliseconds(long.Parse(line.Groups[1].Value, CultureInfo.InvariantCulture))
           where at > since
           orderby at
           select new Remark(at, line.Groups[2].Value),
    ];

    public async ValueTask DisposeAsync() =>
        await Try($"kubectl get pods,events -o wide >log/{name}; kubectl delete namespace {name} --wait=false");
}
