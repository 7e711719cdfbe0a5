using Microsoft.Extensions.Logging.Abstractions;
using Quorate.Hosts.Http;

namespace Quorate.Cli.NameServer;

/// <summary>
/// Implements <c>quorate dns</c>, which serves the addresses of service instances and election leaders over DNS and Prometheus HTTP service
/// discovery.
/// </summary>
internal sealed class DnsCommand
{
    private const int Refused = 1;

    private readonly Option<IPEndPoint> _listen = Address("--listen", "The DNS listen address (UDP and TCP).");
    private readonly Option<IPEndPoint> _http = Address("--http", "The listen address for Prometheus service discovery (/http_sd).");

    private readonly Option<string[]> _leaders = ValueOption.Of<string[]>("--leader", "NAME=PATH",
        "Resolve NAME.leader.quorate to the leader of the election at PATH. Can be repeated.");

    private readonly Option<ServiceLayout> _layout = new("--layout") { Description = "How the instances are stored." };

    private readonly Option<string?> _root = ValueOption.Of<string?>("--root", "PATH",
        $"The parent znode of all services. Default: {ServiceRegistry.DefaultRoot}, or /dubbo for the Dubbo layout.");

    private readonly Option<bool> _suspects = ValueOption.Flag("--keep-suspects",
        "Keep returning instances that disappeared at the same time. Their addresses may since have been reused.");

    private readonly Option<string?> _cache = ValueOption.Of<string?>("--cache", "DIR",
        "A directory for caching instance lists, so that this command can start when no server is reachable.");

    private readonly Command _command;
    private readonly SessionOptions _session;

    private DnsCommand()
    {
        _listen.DefaultValueFactory = static _ => new(IPAddress.Loopback, 8600);
        _command = new("dns", """
            Answers DNS queries for services and leaders. Runs until you press Ctrl-C.

            SERVICE.service.quorate resolves to A, AAAA and SRV records for the service's instances. If no server is reachable, the
            last known records are returned. NAME.leader.quorate resolves only after a majority of the servers has confirmed the
            leader. Queries outside .quorate are refused. Anyone who can reach the ports can look up the addresses.
            """) { _listen, _http, _leaders, _layout, _root, _suspects, _cache };
        _session = new(_command);
        _command.SetAction((parsed, _) => Run(parsed));
    }

    public static Command Command() => new DnsCommand()._command;

    private static Option<IPEndPoint> Address(string name, string description) => new(name)
    {
        Description = description,
        HelpName = "ADDRESS:PORT",
        CustomParser = result =>
        {
            // Require an explicit port. IPEndPoint.TryParse reads "53" as the address 0.0.0.53, and a missing port as 0, which binds a
            // random port.
            var text = result.Tokens[0].Value;
            if (IPEndPoint.TryParse(text, out var address) && text.EndsWith($":{address.Port}", StringComparison.Ordinal))
                return address;
            result.AddError($"{name} {text} is not an IP address and port, such as 127.0.0.1:8600 or [::1]:8600.");
            return null;
        },
    };

    private async Task<int> Run(ParseResult parsed)
    {
        using var interrupt = new InterruptSignal();
        var opening = _listen;
        try
        {
            var layout = parsed.GetValue(_layout);
            await using var connection = new QuorateConnection(_session.OptionsOf(parsed) with
            {
                ServicesLayout = layout,
                ServicesRoot = parsed.GetValue(_root) ?? (layout == ServiceLayout.Dubbo ? "/dubbo" : ServiceRegistry.DefaultRoot),
                CacheDirectory = parsed.GetValue(_cache),
            });
            using var outages = new OutageMonitor(connection, static line => Console.Error.WriteLine($"quorate: {line}"));
            var directory = new ServiceDirectory(connection.Registry, ElectionsOf(parsed, connection), parsed.GetValue(_suspects));
            using var dns = new DnsPorts(parsed.GetRequiredValue(_listen), new(new DnsZone(directory).Find));
            opening = _http;
            using var http = parsed.GetValue(_http) is not { } address ? null : new HttpPort(
                new(address.Address.ToString(), address.Port, "http"), TimeSpan.FromMinutes(1), new(),
                new PrometheusTargets(directory).Find, NullLogger.Instance);
            await (http?.Run() ?? Task.CompletedTask);
            Console.WriteLine($"Serving DNS on {dns.Endpoint}{(http is null ? "" : $", and http://{http.Endpoint}/http_sd")}.");
            await await Task.WhenAny(directory.Follow(interrupt.Token), dns.Serve(interrupt.Token));
            return 0;
        }
        catch (OperationCanceledException) when (interrupt.ExitCode is not null)
        {
            return 0;
        }
        catch (Exception e) when ((e as SocketException ?? e.InnerException) is SocketException cause && e is not QuorateException)
        {
            return CommandLines.Fail(
                $"Cannot listen on {parsed.GetValue(opening)}: {cause.Message}. Choose another address with {opening.Name}.", Refused);
        }
        catch (Exception e) when (e is QuorateException or ArgumentException or StartRefusedException)
        {
            return CommandLines.Fail(e.Reason(), Refused);
        }
    }

    private Dictionary<string, LeaderElection> ElectionsOf(ParseResult parsed, QuorateConnection connection)
    {
        var elections = new Dictionary<string, LeaderElection>(StringComparer.OrdinalIgnoreCase);
        foreach (var leader in parsed.GetValue(_leaders) ?? [])
            if (leader.Split('=', 2) is not [var name, var path] || !DnsZone.IsName(name))
                throw new ArgumentException($"--leader {leader} is not a DNS name and a path, such as billing=/billing/leader.");
            else if (!elections.TryAdd(name, connection.Election(path)))
                throw new ArgumentException($"--leader specifies {name} twice. Give each election a unique name.");
        return elections;
    }
}
