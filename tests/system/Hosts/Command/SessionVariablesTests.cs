using System.Collections;
using Quorate.Hosts.Embedded;

namespace Quorate.Tests.Hosts.Command;

/// <summary>Tests which environment variables count as near misses of those that select a command's session.</summary>
public sealed class SessionVariablesTests
{
    [Theory]
    [InlineData("QUORATE_SERVERS", "SERVER"), InlineData("quorate_server", "SERVER"), InlineData("QOURATE_SERVER", "SERVER")]
    [InlineData("QUORATE_SEVER", "SERVER"), InlineData("QUORATE_HOSTS", "SERVER"), InlineData("QUORATE_CONNECTION_STRING", "SERVER")]
    [InlineData("QUORATE_AUHT", "AUTH"), InlineData("QUORATE_CREDENTIALS", "AUTH"), InlineData("QUORATE__AUTH", "AUTH")]
    [InlineData("QUORATE_SSL", "TLS"), InlineData("QUORATE_USE_TLS", "TLS"), InlineData("QUORATE_TSL", "TLS")]
    [InlineData("QUORATE_TLS_CA_FILE", "TLS_CA"), InlineData("QUORATE_SSL_CERT", "TLS_CERT"), InlineData("QUORATE_TLSKEY", "TLS_KEY")]
    public void A_near_miss_is_rejected_unless_the_option_has_a_value(string name, string meant)
    {
        var variables = new Hashtable { [name] = "x" };
        var rejection = Assert.Throws<ArgumentException>(() => SessionVariables.RejectNearMisses(variables, static _ => false));
        Assert.Contains($"{name} has no effect. Did you mean QUORATE_{meant}?", rejection.Message, StringComparison.Ordinal);
        SessionVariables.RejectNearMisses(variables, variable => variable == $"QUORATE_{meant}");
    }

    [Fact]
    public void Variables_of_the_server_of_Kubernetes_and_of_scripts_are_accepted()
    {
        string[] others =
        [
            "SERVER_1", "SERVER1", "SERVICE_HOST", "SERVER_SERVICE_HOST", "PORT", "SERVER_PORT", "TLS_PORT", "PORT_2181_TCP_ADDR",
            "FENCING_TOKEN", "LEASE", "JOB", "SEED", "LOG_LEVEL", "PATH", "TTL", "USER", "KEY", "VERSION", "SERVER", "TLS_CA",
        ];
        var keys = ConfigKeys.Honoured.SelectMany(static key => (string[])[key.Name, key.Name.Replace("quorate.", "")]);
        var variables = others.Concat(keys).Distinct().ToDictionary(static name => $"QUORATE_{name}", static _ => "tcp://10.0.0.1:2181");
        Assert.Null(Record.Exception(() => SessionVariables.RejectNearMisses(variables, static _ => false)));
    }
}
