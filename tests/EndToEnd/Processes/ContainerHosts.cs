using System.Diagnostics;
using System.Net;
using System.Text;

namespace Quorate.Tests.Processes;

/// <summary>
/// Containers without a container engine: processes with their own network, host name and volumes, which find each other by name.
/// </summary>
internal sealed class ContainerHosts(int count) : IDisposable
{
    private readonly NamespaceLinks _links = NamespaceLinks.Create(new int[count]);
    private readonly string _folder = Directory.CreateTempSubdirectory("quorate-test-").FullName;
    private readonly List<ContainerHost> _all = [];
    private readonly StringBuilder _names = new("127.0.0.1 localhost\n");

    /// <summary>The containers in the order of their start.</summary>
    public IReadOnlyList<ContainerHost> All => _all;

    /// <summary>What all containers have printed.</summary>
    public string Output => string.Join('\n', _all.Select(static host => host.Output));

    /// <summary>Starts a container.</summary>
    /// <param name="names">Its names. The last one is its host name.</param>
    /// <param name="arguments">The arguments of the command quorate.</param>
    /// <param name="variables">Its environment variables, in addition to those of the image.</param>
    /// <param name="volumes">
    /// The paths at which it has volumes. A path that begins like one of them leads into a folder of the test.
    /// </param>
    public void Add(
        string[] names, IEnumerable<string> arguments, IEnumerable<(string Name, string Value)> variables, IEnumerable<string> volumes)
    {
        var number = _all.Count;
        string[] mounted = [.. volumes];
        var host = new ContainerHost(_links.AddressOf(number), _links.NamespaceOf(number), names[^1], [.. arguments]);
        foreach (var (name, value) in Manifest.Image.Variables.Concat(variables))
            host.Variables[name] = Array.Exists(mounted, path => value.StartsWith(path + "/", StringComparison.Ordinal))
                ? Place(value, number)
                : value;
        _all.Add(host);

        // Each container knows the names of those that exist.
        _names.Append(System.Globalization.CultureInfo.InvariantCulture, $"{host.Address} {string.Join(' ', names)}\n");
        foreach (var existing in _all)
            existing.SetNames(_names.ToString());
        host.Start();
    }

    /// <summary>Writes a file that all containers have at this path.</summary>
    public void Write(string path, string content)
    {
        for (var number = 0; number < count; number++)
        {
            var file = Place(path, number);
            Directory.CreateDirectory(Path.GetDirectoryName(file)!);
            File.WriteAllText(file, content);
            if (!OperatingSystem.IsWindows())
                File.SetUnixFileMode(file, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }
    }

    public void Dispose()
    {
        foreach (var host in _all)
            host.Dispose();
        _links.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private string Place(string path, int container) => Path.Join(_folder, $"{container}", path);
}

/// <summary>A process with its own network, host name and environment.</summary>
internal sealed class ContainerHost(IPAddress address, string space, string hostName, string[] arguments) : IDisposable
{
    /// <summary>The command ip lets a process in this namespace see these files in /etc.</summary>
    private readonly string _etc = Path.Combine("/etc/netns", space);

    private readonly StringBuilder _output = new();
    private Process? _process;

    public IPAddress Address => address;

    public Dictionary<string, string> Variables { get; } = [];

    public string Output
    {
        get
        {
            lock (_output)
                return _output.ToString();
        }
    }

    /// <summary>Sets the content of its /etc/hosts, also while it runs.</summary>
    public void SetNames(string hosts)
    {
        Directory.CreateDirectory(_etc);
        using var file = new FileStream(Path.Combine(_etc, "hosts"), FileMode.OpenOrCreate, FileAccess.Write);
        file.SetLength(0);
        file.Write(Encoding.ASCII.GetBytes(hosts));
    }

    public void Start() => _process = Start(arguments);

    /// <summary>Kills the process, and starts it again with the same data.</summary>
    public void Restart()
    {
        End();
        Start();
    }

    /// <summary>Runs another command of quorate in the container. Returns whether it succeeded.</summary>
    public async Task<bool> Run(string[] command, CancellationToken cancel)
    {
        using var process = Start(command);
        await process.WaitForExitAsync(cancel);
        return process.ExitCode == 0;
    }

    public void Dispose()
    {
        End();
        Directory.Delete(_etc, recursive: true);
    }

    private void End()
    {
        _process?.Kill(entireProcessTree: true);
        _process?.WaitForExit();
        _process?.Dispose();
        _process = null;
    }

    private Process Start(string[] command)
    {
        var start = new ProcessStartInfo("ip") { RedirectStandardOutput = true, RedirectStandardError = true };
        foreach (var argument in (string[])[
            "netns", "exec", space, "unshare", "--uts", "sh", "-c", "hostname \"$0\" && exec \"$@\"", hostName,
            .. QuorateProcess.Words, .. command])
            start.ArgumentList.Add(argument);
        foreach (var (name, value) in Variables)
            start.Environment[name] = value;
        var process = Process.Start(start)!;
        process.OutputDataReceived += (_, line) => Keep(line.Data);
        process.ErrorDataReceived += (_, line) => Keep(line.Data);
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return process;
    }

    private void Keep(string? line)
    {
        lock (_output)
            _output.AppendLine(line);
    }
}
