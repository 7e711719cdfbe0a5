using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quorate.Hosts.Memory;

namespace Quorate.Tests.Integrations.Discovery;

/// <summary>
/// A test harness that runs an in-memory cluster, and web applications on real ports that use the cluster for service discovery.
/// </summary>
internal sealed class Deployment : IAsyncDisposable
{
    public const string Http = "http://127.0.0.1:0", Https = "https://127.0.0.1:0";

    /// <summary>
    /// The HTTPS certificate of the service instances. It is null under Wine, which cannot create keys, so that the plain HTTP tests can
    /// still run there.
    /// </summary>
    private static readonly X509Certificate2? Certificate = CanCreateKeys() ? CertificateFor("orders") : null;

    private readonly List<WebApplication> _applications = [];
    private readonly QuorateConnection _connection;

    public Deployment(MemoryOptions? options = null)
    {
        Ensemble = MemoryEnsemble.Start(options);
        _connection = MemoryConnections.Over(new(Ensemble));
        Registry = new(_connection);
    }

    public MemoryEnsemble Ensemble { get; }

    /// <summary>The test's own handle to the service registry, on a connection that no application shares.</summary>
    public ServiceRegistry Registry { get; }

    /// <summary>Creates a handler that trusts the certificate of the instances.</summary>
    public static SocketsHttpHandler Trusting()
    {
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust };
        if (Certificate is not null)
            policy.CustomTrustStore.Add(Certificate);
        return new() { SslOptions = { CertificateChainPolicy = policy } };
    }

    public static HttpClient ClientOf(WebApplication caller, string name = "orders") =>
        caller.Services.GetRequiredService<IHttpClientFactory>().CreateClient(name);

    public static Task<string> Get(WebApplication caller, string uri = "http://orders/", string client = "orders") =>
        ClientOf(caller, client).GetStringAsync(new Uri(uri), Cancel);

    /// <summary>Makes 40 sequential HTTP calls and returns the distinct response bodies, sorted. Throws if any call fails.</summary>
    public static async Task<string[]> Answers(WebApplication caller, string uri = "http://orders/")
    {
        var answers = new SortedSet<string>(StringComparer.Ordinal);
        for (var i = 0; i < 40; i++)
            answers.Add(await Get(caller, uri));
        return [.. answers];
    }

    /// <summary>Waits until an application's view of a service is as expected.</summary>
    public static async Task<ServiceView> Sees(WebApplication caller, Func<ServiceView, bool> holds, string service = "orders")
    {
        var registry = caller.Services.GetRequiredService<ServiceRegistry>();
        var view = registry.GetView(service);
        await Until(() => holds(view) && registry.WatchServices().Names?.Contains(service) == true);
        return view;
    }

    public async Task<WebApplication> Start(Action<WebApplicationBuilder> configure, Action<WebApplication> map, string urls = Http)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrel(static kestrel => kestrel.ConfigureHttpsDefaults(static https => https.ServerCertificate = Certificate));
        builder.WebHost.UseUrls(urls);
        builder.Services.AddRouting().UseTransport(new MemoryTransport(Ensemble));
        builder.Configuration["QuorateClient:DrainTime"] = "0:0:0";
        builder.AddQuorateClient("quorate", static options =>
            (options.ConnectionString, options.SessionTimeout, options.HealthCheckPeriod) =
            ("member-1", TimeSpan.FromSeconds(40), TimeSpan.FromMilliseconds(20)));
        configure(builder);
        var application = builder.Build();
        _applications.Add(application);
        map(application);
        await application.StartAsync(Cancel);
        return application;
    }

    /// <summary>Starts an instance of the "orders" service, which responds with the given name followed by the request body.</summary>
    public Task<WebApplication> Instance(
        string name, Action<WebApplicationBuilder>? configure = null, Func<HttpContext, Task>? before = null, string urls = Http) => Start(
        configure ?? (static builder => builder.Services.AddQuorateServiceInstance("orders")),
        application => application.Run(async context =>
        {
            await (before?.Invoke(context) ?? Task.CompletedTask);
            using var body = new StreamReader(context.Request.Body);
            await context.Response.WriteAsync(name + await body.ReadToEndAsync());
        }), urls);

    /// <summary>Starts an application with two named HTTP clients, "orders" and "other", which have separate connection pools.</summary>
    public Task<WebApplication> Caller(Action<QuorateOptions>? options = null, Action<IHttpClientBuilder>? client = null) => Start(
        builder =>
        {
            builder.AddQuorateClient("quorate", options);
            foreach (var name in (string[])["orders", "other"])
                (client ?? (static http => http.AddQuorateServiceDiscovery()))(
                    builder.Services.AddHttpClient(name).ConfigurePrimaryHttpMessageHandler(Trusting));
        }, static _ => { });

    /// <summary>Registers an address at which nothing listens.</summary>
    public async Task RegisterDead(string service = "orders") =>
        await Registry.RegisterAsync(new() { Service = service, Endpoint = new($"http://{IPAddress.Loopback}:1") }, Cancel);

    public async ValueTask DisposeAsync()
    {
        foreach (var application in _applications)
            await application.DisposeAsync();
        await _connection.DisposeAsync();
        Ensemble.Dispose();
    }

    private static bool CanCreateKeys() => Record.Exception(static () => ECDsa.Create(ECCurve.NamedCurves.nistP256).Dispose()) is null;

    private static X509Certificate2 CertificateFor(string host)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var (request, names) = (new CertificateRequest($"CN={host}", key, HashAlgorithmName.SHA256), new SubjectAlternativeNameBuilder());
        names.AddDnsName(host);
        request.CertificateExtensions.Add(names.Build());
        using var created = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        return X509CertificateLoader.LoadPkcs12(created.Export(X509ContentType.Pfx), password: null);
    }
}
