using System.Diagnostics;

namespace Quorate.Tests.Support;

/// <summary>Third-party programs that tests need. If one is missing, the test is skipped, or fails if CI=true.</summary>
internal static class Tools
{
    public const string JarFolder = "/usr/share/java";

    public const string CuratorClassPath = $"{JarFolder}/curator-recipes.jar:{JarFolder}/zookeeper.jar:{JarFolder}/slf4j-nop.jar";

    /// <summary>The GOPATH of Debian's packages.</summary>
    public const string GoFolder = "/usr/share/gocode";

    public static bool IsCi => Environment.GetEnvironmentVariable("CI") == "true";

    /// <summary>The first Python interpreter that has kazoo. Debian's package works only with Debian's Python.</summary>
    public static string? PythonWithKazoo { get; } = Candidates("python3", "/usr/bin/python3").FirstOrDefault(HasKazoo);

    public static string? Java { get; } = Candidates("java").FirstOrDefault();

    public static string? JavaCompiler { get; } = Candidates("javac").FirstOrDefault();

    public static string? Keytool { get; } = Candidates("keytool").FirstOrDefault();

    public static string? OpenSsl { get; } = Candidates("openssl").FirstOrDefault();

    public static string? CCompiler { get; } = Candidates("gcc").FirstOrDefault();

    public static string? Chromium { get; } = Candidates("chromium").FirstOrDefault();

    public static string? Flock { get; } = Candidates("flock").FirstOrDefault();

    public static string? Go { get; } = Candidates("go").FirstOrDefault();

    /// <summary>
    /// The path of kdb5_util, which creates a Kerberos database. The next two programs add principals to it and run the KDC.
    /// </summary>
    public static string? Kdb5Util { get; } = Candidates("kdb5_util", "/usr/sbin/kdb5_util").FirstOrDefault();

    public static string? KadminLocal { get; } = Candidates("kadmin.local", "/usr/sbin/kadmin.local").FirstOrDefault();

    public static string? Krb5Kdc { get; } = Candidates("krb5kdc", "/usr/sbin/krb5kdc").FirstOrDefault();

    public static string? ZkCli { get; } = Candidates("/usr/share/zookeeper/bin/zkCli.sh").FirstOrDefault();

    public static string? CliMt { get; } = Candidates("/usr/lib/zookeeper/bin/cli_mt").FirstOrDefault();

    /// <summary>The path of the dotnet host, which runs both these tests and the servers that they start.</summary>
    public static string Dotnet => field ??= Environment.GetEnvironmentVariable("DOTNET_HOST_PATH")
        ?? Candidates("dotnet").FirstOrDefault()
        ?? throw new InvalidOperationException("no dotnet on the PATH");

    public static string? Prometheus { get; } = Candidates("prometheus").FirstOrDefault();

    public static string? Dig { get; } = Candidates("dig").FirstOrDefault();

    public static string? Dnsmasq { get; } = Candidates("dnsmasq", "/usr/sbin/dnsmasq").FirstOrDefault();

    public static string? HAProxy { get; } = Candidates("haproxy", "/usr/sbin/haproxy").FirstOrDefault();

    public static string? PromTool { get; } = Candidates("promtool").FirstOrDefault();

    /// <summary>The directory of the PostgreSQL server binaries, which Debian does not put on the PATH.</summary>
    public static string? PostgreSqlFolder { get; } = Directory.Exists("/usr/lib/postgresql")
        ? Path.GetDirectoryName(Directory.EnumerateFiles("/usr/lib/postgresql", "initdb", SearchOption.AllDirectories).FirstOrDefault())
        : null;

    public static string? ClickHouse { get; } = Candidates("clickhouse-server", "/usr/sbin/clickhouse-server").FirstOrDefault();

    public static string? Patroni { get; } = Candidates("patroni").FirstOrDefault();

    /// <summary>The directory into which the script bench/compare/zookeeper-classpath installs the jars of Apache ZooKeeper 3.9.</summary>
    public static string ZooKeeper39Folder { get; } = InCache("zookeeper-3.9.4");

    /// <summary>The directories into which the script bench/applications/package installs Solr, Flink and Spark from conda-forge.</summary>
    public static string SolrPackage { get; } = InCache("apache-solr-9.10.1");

    public static string FlinkPackage { get; } = InCache("apache-flink-libraries-2.2.0");

    public static string SparkPackage { get; } = InCache("pyspark-4.1.2");

    private static bool HasZooKeeper => Java is not null && File.Exists($"{JarFolder}/zookeeper.jar");

    private static bool HasNetty => File.Exists($"{JarFolder}/netty-codec.jar") && File.Exists($"{JarFolder}/netty-resolver.jar");

    private static bool HasCurator => File.Exists($"{JarFolder}/curator-recipes.jar");

    private static bool HasGoClient => Directory.Exists($"{GoFolder}/src/github.com/samuel/go-zookeeper/zk");

    private static bool HasCHeaders => File.Exists("/usr/include/zookeeper/zookeeper.h");

    /// <summary>
    /// Returns the command line that runs the given program. A .dll is run with dotnet, except on Windows, where the .exe next to it is run
    /// instead, because the build may be self-contained.
    /// </summary>
    public static string[] CommandLine(string program, params string[] arguments) =>
        Path.GetExtension(program) != ".dll" ? [program, .. arguments]
        : OperatingSystem.IsWindows() ? [Path.ChangeExtension(program, ".exe"), .. arguments]
        : [Dotnet, program, .. arguments];

    /// <summary>Returns start info for the given program's <see cref="CommandLine"/>, with stdout and stderr redirected.</summary>
    public static ProcessStartInfo StartOf(string program, params string[] arguments)
    {
        var line = CommandLine(program, arguments);
        return new(line[0], line[1..]) { RedirectStandardOutput = true, RedirectStandardError = true };
    }

    /// <summary>
    /// Returns start info that runs the given Java source file with Curator on the class path. Skips the test if Curator is not installed.
    /// </summary>
    public static ProcessStartInfo StartOfCurator(string source)
    {
        NeedCurator();
        return new(Java!, ["-XX:TieredStopAtLevel=1", "-cp", CuratorClassPath, source]);
    }

    /// <summary>
    /// Returns start info that runs the go command with Debian's Go libraries. Skips the test if the Go ZooKeeper client is not installed.
    /// </summary>
    public static ProcessStartInfo StartOfGo(string cacheFolder, params string[] arguments)
    {
        NeedGoClient();
        return new(Go!, arguments)
        {
            Environment = { ["GO111MODULE"] = "off", ["GOFLAGS"] = "", ["GOPATH"] = GoFolder, ["GOCACHE"] = cacheFolder },
        };
    }

    /// <summary>
    /// Returns start info that runs the given JavaScript file. Skips the test if Node.js or its ZooKeeper client is not installed.
    /// </summary>
    public static ProcessStartInfo StartOfNode(string source)
    {
        var node = Candidates("node").FirstOrDefault();
        var modules = Path.Combine(InCache("node-zookeeper-client-1.1.3"), "node_modules");
        Need(node is not null && Directory.Exists(modules), "nodejs and node-zookeeper-client (run .ci/node-client)");
        return new(node!, [source]) { Environment = { ["NODE_PATH"] = modules } };
    }

    public static void NeedKazoo() => Need(PythonWithKazoo is not null, "python3-kazoo");

    /// <summary>Skips the test if kazoo cannot use SASL.</summary>
    public static void NeedSaslForKazoo() => Need(
        PythonWithKazoo is not null && CanImport(PythonWithKazoo, "puresasl, kerberos"),
        "python3-kazoo, python3-pure-sasl and python3-kerberos");

    public static void NeedKazooTests() => Need(
        PythonWithKazoo is not null && CanImport(PythonWithKazoo, "pytest") && Candidates("kinit").Any(), "python3-pytest and krb5-user");

    public static void NeedKerberos() => Need(
        Kdb5Util is not null && KadminLocal is not null && Krb5Kdc is not null, "krb5-kdc and krb5-admin-server");

    public static void NeedZooKeeper() => Need(HasZooKeeper, "zookeeper");

    public static void NeedZooKeeper39() =>
        Need(Java is not null && Directory.Exists(ZooKeeper39Folder), "a JRE and ZooKeeper 3.9.4 (run bench/compare/zookeeper-classpath)");

    /// <summary>
    /// Skips the test if there is no JDK, or if the script bench/applications/package has not installed the given package.
    /// </summary>
    public static void NeedPackage(string folder, string name)
    {
        NeedJava();
        Need(Directory.Exists(folder), $"{Path.GetFileName(folder)} (run bench/applications/package {name})");
    }

    public static void NeedClickHouse() => Need(ClickHouse is not null, "clickhouse-server");

    public static void NeedPatroni() => Need(
        Patroni is not null && PostgreSqlFolder is not null && PythonWithKazoo is not null, "patroni, python3-kazoo and postgresql");

    public static void NeedPrometheus() => Need(Prometheus is not null && PromTool is not null, "prometheus");

    public static void NeedDig() => Need(Dig is not null, "bind9-dnsutils (dig)");

    public static void NeedDnsmasq() => Need(Dnsmasq is not null, "dnsmasq-base");

    public static void NeedJq() => Need(Candidates("jq").Any(), "jq");

    public static void NeedHAProxy() => Need(HAProxy is not null, "haproxy");

    public static void NeedPostgreSql() => Need(PostgreSqlFolder is not null, "postgresql");

    public static void NeedOpenSsl() => Need(OpenSsl is not null, "openssl");

    public static void NeedOpenSslHeaders() =>
        Need(CCompiler is not null && File.Exists("/usr/include/openssl/ssl.h"), "gcc and libssl-dev");

    public static void NeedChromium() => Need(Chromium is not null, "chromium");

    public static void NeedFlock() => Need(Flock is not null && Candidates("pgrep").Any(), "util-linux (flock) and procps");

    public static void NeedCCompiler() => Need(CCompiler is not null, "gcc");

    public static void NeedGit() => Need(Candidates("git").Any(), "git");

    public static void NeedPerl() => Need(Candidates("perl").Any(), "perl");

    /// <summary>
    /// Skips the test if bash is missing, or if the given script was checked out with CRLF line endings, which bash cannot run.
    /// </summary>
    public static void NeedBashFor(string script)
    {
        Need(Candidates("bash").Any(), "bash");
        Assert.SkipWhen(File.ReadAllText(script).Contains('\r', StringComparison.Ordinal), $"{script} has CRLF line ends");
    }

    /// <summary>
    /// Skips the test unless both the given shell and the <c>script</c> utility, which runs the shell in a pseudo-terminal, are installed.
    /// </summary>
    public static void NeedShell(string shell) =>
        Need(Candidates(shell).Any() && Candidates("script").Any(), $"{shell} and bsdutils (script)");

    public static void NeedRumur() => Need(Candidates("rumur").Any() && CCompiler is not null, "rumur and gcc");

    public static void NeedJava() => Need(Java is not null && JavaCompiler is not null, "a JDK");

    public static void NeedKeytool() => Need(Keytool is not null, "a JRE (keytool)");

    public static void NeedNetty() => Need(HasZooKeeper && HasNetty, "zookeeper and libnetty-java");

    public static void NeedZkCli() => Need(HasZooKeeper && ZkCli is not null, "zookeeper (zkCli.sh)");

    public static void NeedCliMt() => Need(CliMt is not null, "zookeeper-bin (cli_mt)");

    public static void NeedCClient() => Need(CCompiler is not null && HasCHeaders, "gcc and libzookeeper-mt-dev");

    public static void NeedGoClient() => Need(Go is not null && HasGoClient, "golang-go and golang-github-samuel-go-zookeeper-dev");

    public static void NeedCurator() => Need(HasZooKeeper && HasCurator && JavaCompiler is not null, "libcurator-recipes-java and a JDK");

    public static void NeedCuratorDiscovery()
    {
        NeedCurator();
        Need(File.Exists($"{JarFolder}/curator-x-discovery.jar"), "libcurator-discovery-java");
    }

    /// <summary>Skips the test if the tools needed to inject faults into a block device are missing.</summary>
    public static void NeedBlockDevices()
    {
        Need(Candidates("nbdkit").Any(), "nbdkit");
        Need(Candidates("nbdfuse").Any(), "libnbd-bin (nbdfuse)");
        Need(Candidates("mkfs.ext4", "/usr/sbin/mkfs.ext4", "/sbin/mkfs.ext4").Any(), "e2fsprogs");
        Need(Candidates("xfs_io", "/usr/sbin/xfs_io").Any(), "xfsprogs");
    }

    /// <summary>Returns the path of a program installed by .ci/tools, falling back to the PATH.</summary>
    public static string NeedFromCondaForge(string program)
    {
        var path = Candidates(Path.Combine(Path.GetDirectoryName(ZooKeeper39Folder)!, "tools", "bin", program), program).FirstOrDefault();
        Need(path is not null, $"{program} (run .ci/tools)");
        return path!;
    }

    /// <summary>Returns the path of a dotnet host that has only the .NET 11 runtime.</summary>
    public static string NeedDotnet11()
    {
        var path = Path.Combine(InCache("dotnet-11.0.0"), "dotnet");
        Need(File.Exists(path), "the runtime of .NET 11 (run .ci/dotnet-11)");
        return path;
    }

    private static void Need(bool present, string package)
    {
        // On other systems the same name can be a different program, such as LibreSSL's openssl on macOS or WSL's bash on Windows.
        Assert.SkipUnless(OperatingSystem.IsLinux(), $"needs Linux with {package}");
        if (IsCi)
            Assert.True(present, $"not installed, but required with CI=true: {package}");
        Assert.SkipUnless(present, $"not installed: {package}");
    }

    private static string InCache(string name) => Path.Combine(
        Environment.GetEnvironmentVariable("XDG_CACHE_HOME") is { Length: > 0 } cache
            ? cache
            : Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache"),
        "quorate", name);

    private static IEnumerable<string> Candidates(params string[] names) =>
        from name in names
        from folder in Path.IsPathRooted(name) ? [""] : (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
        let file = Path.Combine(folder, OperatingSystem.IsWindows() ? name + ".exe" : name)
        where File.Exists(file)
        select file;

    private static bool HasKazoo(string python) => CanImport(python, "kazoo");

    private static bool CanImport(string python, string modules)
    {
        var probe = new ProcessStartInfo(python, ["-c", $"import {modules}"])
        {
            RedirectStandardError = true,
            RedirectStandardOutput = true,
        };
        using var process = Process.Start(probe)!;
        return process.WaitForExit(TimeSpan.FromSeconds(60)) && process.ExitCode == 0;
    }
}
