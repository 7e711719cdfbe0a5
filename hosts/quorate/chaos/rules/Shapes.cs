using System.Globalization;

namespace Quorate.Cli.Chaos;

/// <summary>Path patterns ("shapes"), which are stable across runs and instances: each segment with a digit becomes *.</summary>
internal static class Shapes
{
    private const int SequenceDigits = 10;

    public static string Of(string path) =>
        string.Join('/', path.Split('/').Select(static name => name.Any(char.IsAsciiDigit) ? "*" : name));

    /// <summary>Returns the pattern of the given path's parent, such as /locks/* for /locks/job7/lock-0000000001.</summary>
    public static string OfParent(string path) => Of(Parent(path));

    public static string Parent(string path) => path.LastIndexOf('/') is > 0 and var end ? path[..end] : "/";

    public static bool IsSequential(string path) => path.Length > SequenceDigits && path[^SequenceDigits..].All(char.IsAsciiDigit);

    /// <summary>Returns the number at the end of a path that <see cref="IsSequential">is sequential</see>.</summary>
    public static long SequenceOf(string path) => long.Parse(path[^SequenceDigits..], CultureInfo.InvariantCulture);

    /// <summary>Returns whether a path is in /zookeeper, which client libraries read without being asked.</summary>
    public static bool IsSystem(string path) => $"{path}/".StartsWith("/zookeeper/", StringComparison.Ordinal);
}
