using System.Collections;

namespace Quorate.Hosts.Embedded;

/// <summary>A Java system property (-Dkey=value) found in JVM options.</summary>
/// <param name="Setting">Its key, value and origin.</param>
/// <param name="MayBeOfOtherProgram">
/// Whether the property may be meant for another Java program, because neither its key nor its source is specific to ZooKeeper.
/// </param>
internal sealed record JvmOption(ConfigValue Setting, bool MayBeOfOtherProgram);

/// <summary>Finds the system properties that ZooKeeper's startup scripts would pass to its JVM.</summary>
/// <remarks>
/// The server only checks these settings, so that none is lost silently. It never applies them, because only a shell can tell which lines
/// of a script run, and what their values expand to.
/// </remarks>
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

    /// <summary>The environment variables whose JVM options are passed only to ZooKeeper.</summary>
    private static readonly string[] OwnVariables =
        ["SERVER_JVMFLAGS", "JVMFLAGS", "ZOO_JVMFLAGS", "ZOOKEEPER_OPTS", "ZOOKEEPER_SERVER_OPTS", "HBASE_ZOOKEEPER_OPTS"];

    public static readonly string[] Variables = [.. OwnVariables, .. SharedVariables];

    /// <summary>The files in the zoo.cfg directory that ZooKeeper's startup scripts source.</summary>
    private static readonly string[] Scripts = ["java.env", "zookeeper-env.sh", "environment"];

    /// <summary>The prefixes of the system properties that ZooKeeper's scripts set for its log and for JMX.</summary>
    private static readonly string[] LogAndJmxKeys = ["log.", "root.logger", "jmx.", "console."];

    /// <summary>
    /// Returns the JVM options found in the given environment variables, in the scripts next to the given zoo.cfg, and in any files that
    /// those variables and scripts include.
    /// </summary>
    /// <exception cref="StartRefusedException">A file of ZooKeeper cannot be read.</exception>
    public static List<JvmOption> Find(IDictionary variables, string? config)
    {
        var folder = Path.GetDirectoryName(config) ?? "";
        var sources = new List<Source>();

        // Read the ZooKeeper-specific variables and scripts first. Each file is read only once, so a file that a shared variable such as
        // JAVA_OPTS also includes is still treated as ZooKeeper-specific.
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
            return "";   // Assume that an unreadable file included by a shared variable, such as JAVA_OPTS, is meant for another program.
        }
    }

    /// <summary>Returns any -D options that were pasted into the given configuration line.</summary>
    public static IEnumerable<JvmOption> PastedInto(ConfigValue line) =>
        OptionsIn(new(line.Origin, $"{line.Key}={line.Value}", IsShared: false));

    /// <summary>Whether a system property configures the server.</summary>
    public static bool IsSetting(string key)
    {
        if (ConfigKeys.Find(key) is not null || ProtectiveKeys.Names.Contains(key) || JavaSecurityKey().IsMatch(key))
            return true;
        return HasPrefix(key) && !LogAndJmxKeys.Any(start => Bare(key).StartsWith(start, StringComparison.Ordinal));
    }

    /// <summary>
    /// Whether ZooKeeper would use the value of the JVM <paramref name="option"/> even though the zoo.cfg <paramref name="line"/> sets the
    /// same key to a different value.
    /// </summary>
    public static bool Overrules(ConfigValue option, ConfigValue line)
    {
        // In ZooKeeper, zoo.cfg can set only the system properties that begin with "zookeeper.". For others, such as java.* and jute.*, the
        // JVM option wins.
        var isPropertyOfJava = option.Key.Split('.')[0] is "java" or "javax" or "jdk" or "com" or "jute";
        if (!isPropertyOfJava || option.FilePath == line.FilePath)
            return false;

        // A path such as $DIR/jaas.conf cannot be expanded without a shell, so assume that equal file names mean the same file.
        var hasVariable = option.Value.Contains('$', StringComparison.Ordinal);
        var namesSameFile = hasVariable && Path.GetFileName(option.Value) == Path.GetFileName(line.Value);
        return !namesSameFile;
    }

    /// <summary>Returns the given key without its "zookeeper." prefix, if it has one.</summary>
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
        // Treat ZOO_DATADIR_AUTOCREATE_DISABLE as -Dzookeeper.datadir.autocreate=false, as ZooKeeper's scripts do.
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

    /// <summary>
    /// Matches Java's own security and TLS properties, except java.security.egd, which only selects the JVM's entropy source.
    /// </summary>
    [GeneratedRegex(@"^(jdk\.(tls|security|certpath)|(javax?|sun|com\.sun)\.(security|net\.ssl))\.(?!egd$)")]
    private static partial Regex JavaSecurityKey();

    [GeneratedRegex("""ZOO_DATADIR_AUTOCREATE_DISABLE=["']?\w""")]
    private static partial Regex AutocreateVariable();

    /// <summary>Matches -DKEY=VALUE or -DKEY, allowing for shell quotes inside the option.</summary>
    [GeneratedRegex("""-["']?D(?<key>[\w."'\\-]+)(?:=["']?(?<value>[^\s"']*)|(?![^\s"']))""")]
    private static partial Regex Property();

    /// <summary>
    /// Matches a file included by the shell or the JVM. A leading variable in its path is assumed to be the zoo.cfg directory.
    /// </summary>
    [GeneratedRegex("""(?<![^\s;&|"'=])((\.|source)[ \t]+|@|-XX:VMOptionsFile=)["']?(\$(\(.*\)|[\w{}]+)"?/)?(?<path>[\w./+-]+)""")]
    private static partial Regex Include();

    /// <summary>
    /// Matches the script text to remove before searching for server options: comments, line continuations, and CLIENT_JVMFLAGS, which is
    /// for zkCli.sh.
    /// </summary>
    [GeneratedRegex("""^\s*#.*|\\\n|\bCLIENT_JVMFLAGS=("[^"]*"|'[^']*')""", RegexOptions.Multiline)]
    private static partial Regex NotForServer();

    /// <summary>
    /// An environment variable or file that contains JVM options. IsShared means that programs other than ZooKeeper read it too.
    /// </summary>
    private sealed record Source(string Origin, string Text, bool IsShared);
}
