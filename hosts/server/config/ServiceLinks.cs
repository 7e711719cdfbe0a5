namespace Quorate.Hosts.Embedded;

/// <summary>
/// Recognizes the environment variables that Kubernetes injects for each Service, so that they are not mistaken for configuration. For
/// example, a Service named quorate-client produces QUORATE_CLIENT_PORT.
/// </summary>
internal static partial class ServiceLinks
{
    public static bool IsOne(string name, string value) => Variable().IsMatch($"{name}={value}");

    [GeneratedRegex(@"^\w+_(PORT=(tcp|udp|sctp)://|SERVICE_(HOST|PORT(_\w+)?)=|PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?=)")]
    private static partial Regex Variable();
}
