using System.Collections;

namespace Quorate.Hosts.Embedded;

/// <summary>A system property among the options for a JVM.</summary>
/// <param name="Setting">Its key, value and origin.</param>
/// <param name="MayBeOfOtherProgram">Whether neither its key nor its origin shows that it is meant for a ZooKeeper.</param>
internal sealed record JvmOption(ConfigValue Setting, bool MayBeOfOtherProgram);

/// <summary>Finds the settings that ZooKeeper's scripts would give to its JVM.</summary>
/// <remarks>The server does not use their values: only a shell can tell which lines of a script count, and what they mean.</remarks>
internal static partial class JvmOptions
{
    public const string Prefix = "zookeeper.";
    public const string NoAutocreate = "datadir.autocreate=false";

    /// <summary>Variables that the scripts of Debian, Kafka or Pulsar pass to ZooKeeper, but that other programs read too.</summary>
    private static readonly string[] SharedVariables =
    [
        .. RunningZooKeeper.JavaVariables, "JAVA_OPTS", "JVM_OPTS", "EXTRA_ARGS", "PULSAR_EXTRA_OPTS",
        "KAFKA_OPTS", "KAFKA_HEAP_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS", "KAFKA_JMX_OPTS", "KAFKA_LOG4J_OPTS",
    ];

    /// <summary>The variables that reach only a ZooKeeper.</summary>
    private static readonly string[] OwnVariables =
        ["SERVER_JVMFLAGS", "JVMFLAGS", "ZOO_JVMFLAGS", "ZOOKEEPER_OPTS", "ZOOKEEPER_SERVER_OPTS", "HBASE_ZOOKEEPER_OPTS"];

    public static readonly string[] Variables = [.. OwnVariables, .. SharedVariables];

    /// <summary>The scripts beside a zoo.cfg that ZooKeeper's own scripts run.</summary>
    private static readonly string[] Scripts = ["java.env", "zookeeper-env.sh", "environment"];

    /// <summary>The prefixes of the system properties that ZooKeeper's scripts set for its log and for JMX.</summary>
    private static readonly string[] LogAndJmxKeys = ["log.", "root.logger", "jmx.", "console."];

    /// <summary>Returns the options in the environment, in the scripts beside a zoo.cfg, and in the files that these include.</summary>
    /// <exception cref="StartRefusedException">A file of ZooKeeper cannot be read.</exception>
    public static List<JvmOption> Find(IDictionary variables, string? config)
    {
        var folder = Path.GetDirectoryName(config) ?? "";
        var sources = new List<Source>();

        // ZooKeeper's own sources come first, so that a file which both kinds include counts as ZooKeeper's.
        foreach (var name in OwnVariables)
            AddVariable(name, isShared: false);
        if (config is not null)
            foreach (var script in Scripts)
                AddFile(script, isShared: false);
        foreach (var name in SharedVariables)
            AddVariable(name, isShared: true);
        return [.. sources.SelectMany(OptionsIn)];

        void AddVariable(string name, bool isShared) => Add(new($"environment variable {name}", variables[name] as string ?? "", isShared));

        void AddFile(string name, bool isShared)
        {
            var path = Path.GetFullPath(Path.Combine(folder, name));
            var isKnown = sources.Exists(source => source.Origin == path);
            if (!isKnown && IsPlainFile(path))
                Add(new(path, NotForServer().Replace(ReadIncluded(path, isShared), ""), isShared));
        }

        void Add(Source source)
        {
            sources.Add(source);
            foreach (Match include in Include().Matches(source.Text))
                AddFile(include.Groups["path"].Value, source.IsShared);
        }
    }

    private static string ReadIncluded(string path, bool isShared)
    {
        try
        {
            return ConfigFiles.ReadFile(path);
        }
        catch (StartRefusedException) when (isShared)
        {
            return "";   // a file that this server cannot read is meant for another program
        }
    }

    /// <summary>Returns the options that somebody has pasted into a line of the configuration.</summary>
    public static IEnumerable<JvmOption> PastedInto(ConfigValue line) =>
        OptionsIn(new(line.Origin, $"{line.Key}={line.Value}", IsShared: false));

    /// <summary>Whether a system property configures the server.</summary>
    public static bool IsSetting(string key)
    {
        if (ConfigKeys.Find(key) is not null || ProtectiveKeys.Names.Contains(key) || JavaSecurityKey().IsMatch(key))
            return true;
        return HasPrefix(key) && !LogAndJmxKeys.Any(start => Bare(key).StartsWith(start, StringComparison.Ordinal));
    }

    /// <summary>Whether ZooKeeper would use an option, although a line of its zoo.cfg gives the key another value.</summary>
    public static bool Overrules(ConfigValue option, ConfigValue line)
    {
        // A line of a zoo.cfg can set only the properties that begin with "zookeeper.".
        var isPropertyOfJava = option.Key.Split('.')[0] is "java" or "javax" or "jdk" or "com" or "jute";
        if (!isPropertyOfJava || option.FilePath == line.FilePath)
            return false;

        // Only a shell knows the folder in $DIR/jaas.conf, so the same name counts as the same file.
        var hasVariable = option.Value.Contains('$', StringComparison.Ordinal);
        var namesSameFile = hasVariable && Path.GetFileName(option.Value) == Path.GetFileName(line.Value);
        return !namesSameFile;
    }

    /// <summary>Returns a key without the prefix zookeeper.</summary>
    public static string Bare(string key) => HasPrefix(key) ? key[Prefix.Length..] : key;

    /// <summary>Matches supported keys that can be omitted without making the server less secure.</summary>
    [GeneratedRegex("""
        ^( jute\. | snap | preAlloc | znode\. | fsync\. | forceSync | extendedTypes | globalOutstanding
         | 4lw\. | readonly | skipACL | metrics | autopurge )
        """, RegexOptions.IgnorePatternWhitespace)]
    public static partial Regex Harmless();

    /// <summary>Matches a KEY=VALUE that is less secure than the default, or defines members.</summary>
    [GeneratedRegex("""
        ^(  # It turns a check off.
            skipACL=yes | forceSync=no | ssl\.clientAuth=(none|want) | ssl\.(quorum\.)?hostnameVerification=false
          | (allowSaslFailedClients|reconfigEnabled|readonlymode\.enabled)=true
            # It lets more callers in. The default of maxClientCnxns is 60.
          | clientPort= | ((client\.)?portUnification|quorumListenOnAllIPs)=true
          | 4lw\.commands\.whitelist=(?!srvr$) | maxClientCnxns=(?!([1-5]?[1-9]|[1-6]0)$)
            # It changes who a client is, or who may do everything.
          | kerberos\.remove\w+=true | security\.auth_to_local=(?!DEFAULT$) | sasl\.serverconfig=(?!Server$)
          | (\w+\.)?super(User|Digest)
            # It names members.
          | server\.\d | dynamicConfig | standalone\w+=false )
        """, RegexOptions.IgnoreCase | RegexOptions.IgnorePatternWhitespace)]
    public static partial Regex Lifts();

    private static IEnumerable<JvmOption> OptionsIn(Source source)
    {
        // ZooKeeper's scripts turn this variable into a property.
        var text = AutocreateVariable().Replace(source.Text, $"-D{Prefix}{NoAutocreate} ");
        foreach (Match property in Property().Matches(text))
        {
            var key = WithoutQuoting(property.Groups["key"].Value);
            if (!IsSetting(key))
                continue;
            var setting = new ConfigValue(Bare(key), property.Groups["value"].Value, source.Origin);
            yield return new(setting, MayBeOfOtherProgram: source.IsShared && !HasPrefix(key));
        }
    }

    private static bool HasPrefix(string key) => key.StartsWith(Prefix, StringComparison.Ordinal);

    private static bool IsPlainFile(string path) => File.Exists(path) && FileStatus.Of(path) is not { IsRegular: false };

    private static string WithoutQuoting(string word) => string.Concat(word.Split('"', '\'', '\\'));

    /// <summary>Java's own properties for security and TLS. The entropy source (egd) is irrelevant here.</summary>
    [GeneratedRegex(@"^(jdk\.(tls|security|certpath)|(javax?|sun|com\.sun)\.(security|net\.ssl))\.(?!egd$)")]
    private static partial Regex JavaSecurityKey();

    [GeneratedRegex("""ZOO_DATADIR_AUTOCREATE_DISABLE=["']?\w""")]
    private static partial Regex AutocreateVariable();

    /// <summary>-DKEY=VALUE or -DKEY, with the quotes of a shell anywhere in it.</summary>
    [GeneratedRegex("""-["']?D(?<key>[\w."'\\-]+)(?:=["']?(?<value>[^\s"']*)|(?![^\s"']))""")]
    private static partial Regex Property();

    /// <summary>
    /// Matches a file included by the shell or the JVM. A leading variable in its path is assumed to be the zoo.cfg directory.
    /// </summary>
    [GeneratedRegex("""(?<![^\s;&|"'=])((\.|source)[ \t]+|@|-XX:VMOptionsFile=)["']?(\$(\(.*\)|[\w{}]+)"?/)?(?<path>[\w./+-]+)""")]
    private static partial Regex Include();

    /// <summary>Comments, line continuations, and the options of zkCli.sh.</summary>
    [GeneratedRegex("""^\s*#.*|\\\n|\bCLIENT_JVMFLAGS=("[^"]*"|'[^']*')""", RegexOptions.Multiline)]
    private static partial Regex NotForServer();

    /// <summary>A variable or a file with options. It is shared if other programs than ZooKeeper read it too.</summary>
    private sealed record Source(string Origin, string Text, bool IsShared);
}
