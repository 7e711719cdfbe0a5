using System.Collections;

namespace Quorate.Hosts.Tcp;

/// <summary>Finds the settings that ZooKeeper's scripts would give to its JVM.</summary>
/// <remarks>The server does not use their values: only a shell can tell which lines of a script count, and what they mean.</remarks>
internal static partial class JvmOptions
{
    public const string Prefix = "zookeeper.", NoAutocreate = "datadir.autocreate=false";

    /// <summary>The variables from which a JVM takes options.</summary>
    public static readonly string[] OfJava = ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"];

    /// <summary>These, and the variables of the scripts of ZooKeeper, Debian, Kafka, Pulsar and HBase.</summary>
    public static readonly string[] Variables = [.. OfJava, "SERVER_JVMFLAGS", "JVMFLAGS", "JAVA_OPTS", "EXTRA_ARGS", "ZOOKEEPER_OPTS",
        "ZOOKEEPER_SERVER_OPTS", "KAFKA_OPTS", "KAFKA_HEAP_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS", "KAFKA_JMX_OPTS", "KAFKA_LOG4J_OPTS",
        "PULSAR_EXTRA_OPTS", "HBASE_ZOOKEEPER_OPTS", "JVM_OPTS", "ZOO_JVMFLAGS"];

    private static readonly string[] Files = ["java.env", "zookeeper-env.sh", "environment"];

    /// <summary>The beginnings of the system properties that ZooKeeper's scripts set for its log and for JMX.</summary>
    private static readonly string[] OfScripts = ["log.", "root.logger", "jmx.", "console."];

    /// <summary>Returns the settings in the environment, in the files beside a zoo.cfg, and in the files that these include.</summary>
    /// <exception cref="StartRefusedException">A file cannot be read.</exception>
    public static IEnumerable<ConfigValue> Find(IDictionary variables, string? config)
    {
        var folder = Path.GetDirectoryName(config) ?? "";
        var sources = Variables.Select(name => (Origin: $"environment variable {name}", Text: variables[name] as string ?? "")).ToList();
        Add(config is null ? [] : Files);
        for (var i = 0; i < sources.Count; i++)
            Add(Include().Matches(sources[i].Text).Select(static it => it.Groups["path"].Value));
        return sources.SelectMany(static source => In(source.Text, source.Origin));

        void Add(IEnumerable<string> names)
        {
            foreach (var file in names.Select(name => Path.GetFullPath(Path.Combine(folder, name))))
                if (File.Exists(file) && FileStatus.Of(file) is not { IsRegular: false } && !sources.Exists(it => it.Origin == file))
                    sources.Add((file, NotForServer().Replace(ConfigValue.ReadFile(file), "")));
        }
    }

    /// <summary>Returns the settings in a text with options of a JVM.</summary>
    public static IEnumerable<ConfigValue> In(string text, string origin) =>
        from option in Property().Matches(Regex.Replace(text, """ZOO_DATADIR_AUTOCREATE_DISABLE=["']?\w""", $"-D{Prefix}{NoAutocreate} "))
        let key = string.Concat(option.Groups[1].Value.Split('"', '\'', '\\'))
        where IsSetting(key)
        select new ConfigValue(Bare(key), option.Groups[2].Value, origin);

    /// <summary>Whether a system property configures the server.</summary>
    public static bool IsSetting(string key) => ConfigKeys.Find(key) is not null || ProtectiveKeys.Names.Contains(key)
        || Regex.IsMatch(key, @"^(jdk\.(tls|security|certpath)|(javax?|sun|com\.sun)\.(security|net\.ssl))\.(?!egd$)")
        || (key != Bare(key) && !OfScripts.Any(start => Bare(key).StartsWith(start, StringComparison.Ordinal)));

    /// <summary>Whether ZooKeeper would use an option and not a line of its zoo.cfg. That cannot set Java's own properties.</summary>
    public static bool Overrules(ConfigValue option, ConfigValue line) =>
        option.Key.Split('.')[0] is "java" or "javax" or "jdk" or "com" or "jute" && option.FilePath != line.FilePath
        && !(option.Value.Contains('$', StringComparison.Ordinal) && Path.GetFileName(option.Value) == Path.GetFileName(line.Value));

    /// <summary>Returns a key without the prefix zookeeper.</summary>
    public static string Bare(string key) => key.StartsWith(Prefix, StringComparison.Ordinal) ? key[Prefix.Length..] : key;

    /// <summary>Whether a server is as well protected without a key that has an effect.</summary>
    [GeneratedRegex(@"^(jute\.|snap|preAlloc|znode\.|fsync\.|forceSync|extendedTypes|globalOutstanding|4lw\.|readonly|skipACL|metrics|"
        + "autopurge)")]
    public static partial Regex Harmless();

    /// <summary>Whether a KEY=VALUE protects less than the default does, or names members.</summary>
    [GeneratedRegex(@"(?i)^(skipACL=yes|forceSync=no|ssl\.clientAuth=(none|want)|ssl\.(quorum\.)?hostnameVerification=false|clientPort="
        + @"|(allowSaslFailedClients|reconfigEnabled|(client\.)?portUnification|quorumListenOnAllIPs|readonlymode\.enabled)=true"
        + @"|kerberos\.remove\w+=true|(\w+\.)?super(User|Digest)|security\.auth_to_local=(?!DEFAULT$)|sasl\.serverconfig=(?!Server$)"
        + @"|4lw\.commands\.whitelist=(?!srvr$)|maxClientCnxns=(?!([1-5]?[1-9]|[1-6]0)$)|server\.\d|dynamicConfig|standalone\w+=false)")]
    public static partial Regex Lifts();

    [GeneratedRegex("""-["']?D([\w."'\\-]+)(?:=["']?([^\s"']*)|(?![^\s"']))""")]
    private static partial Regex Property();

    /// <summary>A file for the shell or the JVM. A variable at the beginning of its path is taken for the folder of the zoo.cfg.</summary>
    [GeneratedRegex("""(?<![^\s;&|"'=])((\.|source)[ \t]+|@|-XX:VMOptionsFile=)["']?(\$(\(.*\)|[\w{}]+)"?/)?(?<path>[\w./+-]+)""")]
    private static partial Regex Include();

    /// <summary>Comments, the joints of continued lines, and the options of zkCli.sh.</summary>
    [GeneratedRegex("""^\s*#.*|\\\n|\bCLIENT_JVMFLAGS=("[^"]*"|'[^']*')""", RegexOptions.Multiline)]
    private static partial Regex NotForServer();
}
