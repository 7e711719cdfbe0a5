using System.Diagnostics;
using System.Globalization;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>
/// A test fixture that runs a Kerberos KDC on the loopback interface, with principals for a local zookeeper service and for one client. It
/// uses the realm and principal names that kazoo's own test suite expects.
/// </summary>
public sealed class KerberosRealm : IDisposable
{
    /// <summary>The name of the realm.</summary>
    public const string Name = "KAZOOTEST.ORG";

    /// <summary>The name of the client's Kerberos principal.</summary>
    public const string Client = "client";

    private readonly TempFolder _folder = new();
    private readonly Process? _server;

    public KerberosRealm()
    {
        if (Tools.Kdb5Util is null || Tools.KadminLocal is null || Tools.Krb5Kdc is null)
            return;
        var port = ServerProcess.FreePort().ToString(CultureInfo.InvariantCulture);
        File.WriteAllText(ClientConfig, $$"""
            [libdefaults]
                default_realm = {{Name}}
                dns_lookup_kdc = false
                dns_lookup_realm = false
                dns_canonicalize_hostname = false
                rdns = false
                udp_preference_limit = 1
            [realms]
                {{Name}} = {
                    kdc = 127.0.0.1:{{port}}
                }
            [logging]
                kdc = FILE:{{_folder["kdc.log"]}}
            """);
        File.WriteAllText(_folder["kdc.conf"], $$"""
            [kdcdefaults]
                kdc_listen = 127.0.0.1:{{port}}
                kdc_tcp_listen = 127.0.0.1:{{port}}
            [realms]
                {{Name}} = {
                    database_name = {{_folder["principal"]}}
                    key_stash_file = {{_folder["stash"]}}
                }
            """);
        Run(Tools.Kdb5Util, "create", "-s", "-P", "x");
        Add("zookeeper/localhost", "server.keytab");
        Add("zookeeper/127.0.0.1", "server.keytab");
        Add(Client, "client.keytab");
        _server = Process.Start(Command(Tools.Krb5Kdc, "-n"))!;
    }

    /// <summary>The directory that contains krb5.conf and the keytabs.</summary>
    public string Folder => _folder.Path;

    /// <summary>The krb5.conf for clients and services.</summary>
    public string ClientConfig => _folder["krb5.conf"];

    /// <summary>The path of the zookeeper service's keytab.</summary>
    public string ServerKeys => _folder["server.keytab"];

    /// <summary>The path of the client's keytab.</summary>
    public string ClientKeys => _folder["client.keytab"];

    /// <summary>Gives a principal a new key, and adds it to the service's keytab.</summary>
    public void RotateKey(string principal) => Run(Tools.KadminLocal!, "-q", $"ktadd -k {ServerKeys} {principal}");

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_server is not null)
        {
            _server.Kill();
            _server.WaitForExit();
            _server.Dispose();
        }
        _folder.Dispose();
    }

    private void Add(string principal, string keys)
    {
        Run(Tools.KadminLocal!, "-q", $"addprinc -randkey {principal}");
        Run(Tools.KadminLocal!, "-q", $"ktadd -k {_folder[keys]} -norandkey {principal}");
    }

    private ProcessStartInfo Command(string program, params string[] arguments)
    {
        var command = new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        command.Environment["KRB5_CONFIG"] = ClientConfig;
        command.Environment["KRB5_KDC_PROFILE"] = _folder["kdc.conf"];
        return command;
    }

    private void Run(string program, params string[] arguments)
    {
        using var process = Process.Start(Command(program, arguments))!;
        var output = process.StandardError.ReadToEnd() + process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        Assert.True(process.ExitCode == 0, $"{program} {string.Join(' ', arguments)}\n{output}");
    }
}
