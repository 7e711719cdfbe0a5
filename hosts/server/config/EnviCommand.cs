namespace Quorate.Hosts.Embedded;

/// <summary>
/// Builds the lines that follow zookeeper.version in the response to the four-letter command envi. Scripts search for ZooKeeper's keys, so
/// all of them appear in the same order, followed by the .NET version. Java-specific values are shown as ZooKeeper's placeholder
/// &lt;NA&gt;.
/// </summary>
internal static class EnviCommand
{
    private const long Megabyte = 1 << 20;
    private const string NotAvailable = "<NA>";

    /// <summary>The lines, in the form key=value. They are cached, because the working directory may be deleted later.</summary>
    public static string[] Lines => field ??=
    [
        $"host.name={Environment.MachineName}",
        $"java.version={NotAvailable}",
        $"java.vendor={NotAvailable}",
        $"java.home={NotAvailable}",
        $"java.class.path={NotAvailable}",
        $"java.library.path={NotAvailable}",
        $"java.io.tmpdir={Path.TrimEndingDirectorySeparator(Path.GetTempPath())}",
        $"java.compiler={NotAvailable}",
        $"os.name={(OperatingSystem.IsLinux() ? "Linux" : RuntimeInformation.OSDescription)}",
        $"os.arch={RuntimeInformation.OSArchitecture.ToString().ToLowerInvariant()}",
        $"os.version={Environment.OSVersion.Version}",
        $"user.name={Environment.UserName}",
        $"user.home={Environment.GetFolderPath(Environment.SpecialFolder.UserProfile)}",
        $"user.dir={Environment.CurrentDirectory}",
        Memory("free", GC.GetGCMemoryInfo().TotalAvailableMemoryBytes - Environment.WorkingSet),
        Memory("max", GC.GetGCMemoryInfo().TotalAvailableMemoryBytes),
        Memory("total", Environment.WorkingSet),
        $"dotnet.version={Environment.Version}",
    ];

    private static string Memory(string which, long bytes) =>
        string.Create(CultureInfo.InvariantCulture, $"os.memory.{which}={bytes / Megabyte}MB");
}
