using System.Diagnostics;
using System.Net;
using Microsoft.Extensions.ServiceDiscovery;

namespace Quorate;

/// <summary>
/// Load-balances calls to registered services, and reports each outcome to the service view. Calls to other hosts go to the inner handler,
/// which is Microsoft's service discovery handler.
/// </summary>
internal sealed partial class BalancingHandler(
    ServiceEndpointResolver resolver, QuorateOptions options, HttpMessageHandler primary, ILogger<ServiceRegistry> logger)
    : DelegatingHandler
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan TrialTimeout = TimeSpan.FromSeconds(30);

    // A handler cannot distinguish a timeout from any other cancellation, so it judges a cancelled call by how long it ran. After SlowAfter
    // the call counts as failed, and after HangsAfter its instance counts as unreachable.
    private static readonly TimeSpan SlowAfter = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan HangsAfter = TimeSpan.FromSeconds(1);

    private readonly OpenConnections? _connections = OpenConnections.Of(primary);

    /// <summary>
    /// Whether TLS verifies that an instance's certificate matches the service name. False with a custom validation callback, which might
    /// accept any certificate.
    /// </summary>
    private readonly bool _checksName = !options.CertificatesNameInstances && primary
        is SocketsHttpHandler { SslOptions.RemoteCertificateValidationCallback: null }
        or HttpClientHandler { ServerCertificateCustomValidationCallback: null };

    private HttpMessageInvoker Direct => field ??= new(((DelegatingHandler)InnerHandler!).InnerHandler!, disposeHandler: false);

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (request.RequestUri is not { IsAbsoluteUri: true } uri
            || (await resolver.GetEndpointsAsync(uri.GetLeftPart(UriPartial.Authority), cancellationToken).ConfigureAwait(false))
                .Features.Get<ServiceRoute>() is not { } route)
            return await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        // Use the service name for SNI and for validating the instance's certificate.
        var setsHost = route.Scheme == Uri.UriSchemeHttps && !options.CertificatesNameInstances && request.Headers.Host is null;
        var content = request.Content;
        try
        {
            // Give a POST or PATCH without a body an empty one. When a connection breaks, .NET silently retries a request that has no
            // content. If that retry failed to connect, this handler would conclude that the request was never sent, and repeat it on
            // another instance.
            if (request.Method == HttpMethod.Post || request.Method == HttpMethod.Patch)
                request.Content ??= new ByteArrayContent([]);
            if (setsHost)
                request.Headers.Host = route.View.Service;
            return await Balance(request, uri, route, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            // Restore the request, because an outer retry handler reuses it.
            request.RequestUri = uri;
            if (setsHost)
                request.Headers.Host = null;
            request.Content = content is null ? null : request.Content;
        }
    }

    private static bool IsRepeatable(HttpRequestMessage request) =>
        request.Content is null && (request.Method == HttpMethod.Get || request.Method == HttpMethod.Head);

    private static bool IsNotConnected(Exception problem) =>
        // SocketsHttpHandler reports an expired ConnectTimeout as a cancellation that wraps a TimeoutException.
        problem is OperationCanceledException { InnerException: TimeoutException }
        || (problem as HttpRequestException)?.HttpRequestError
            is HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError or HttpRequestError.SecureConnectionError;

    private async Task<HttpResponseMessage> Balance(
        HttpRequestMessage request, Uri uri, ServiceRoute route, CancellationToken cancellationToken)
    {
        var tried = new HashSet<string>();
        var begun = Stopwatch.GetTimestamp();
        Exception? unreachable = null;
        HttpResponseMessage? unavailable = null;
        while (true)
        {
            var changed = route.View.Watch().Changed;
            using var call = Pick(request, uri, route, tried);
            if (call is null)
            {
                // No instance can be called right now. If there are untried suspects (instances that lost their registration but may still
                // be running), wait: any that are alive will re-register soon.
                var isWaiting = unavailable is null && route.View.Suspects.Any(one => route.Serves(one) && !tried.Contains(one.Id));
                if (!isWaiting || changed.IsFaulted || changed.IsCanceled || Stopwatch.GetElapsedTime(begun) > options.SessionTimeout)
                    return unavailable ?? throw NoInstance(route, tried.Count, unreachable);
                await Task.WhenAny(changed, Task.Delay(HangsAfter, cancellationToken)).ConfigureAwait(false);
                cancellationToken.ThrowIfCancellationRequested();
                continue;
            }
            var target = route.Target(uri, call.Instance);
            var hasOthers = HasOthers(route, call.Instance, tried);
            try
            {
                var response = await Send(request, target, route, call, hasOthers, cancellationToken).ConfigureAwait(false);
                if (unavailable is not null || response.StatusCode != HttpStatusCode.ServiceUnavailable || !IsRepeatable(request))
                {
                    unavailable?.Dispose();
                    return response;
                }
                unavailable = response;
            }
            catch (Exception problem) when (
                IsNotConnected(problem) && !cancellationToken.IsCancellationRequested && ReferenceEquals(request.RequestUri, target))
            {
                // The connection failed before anything was sent, so a retry is safe. The filter's RequestUri check excludes a failure
                // after a redirect, where the original request was already delivered.
                if (OpenConnections.WasForbidden(problem) && Stopwatch.GetElapsedTime(begun) < options.SessionTimeout)
                    continue;
                unreachable = problem;
            }
            catch when (unavailable is not null)
            {
                unavailable.Dispose();
                throw;
            }
            tried.Add(call.Instance.Id);
        }
    }

    /// <summary>
    /// Picks the instance for a call. If the choice is an instance that was ejected for failures and is due to be tried again, sends it a
    /// separate probe request, and gives the real call to another instance if there is one.
    /// </summary>
    private ServiceCall? Pick(HttpRequestMessage request, Uri uri, ServiceRoute route, HashSet<string> tried)
    {
        var call = Begin(except: null);
        for (; call is { IsTrial: true } && Begin(except: call.Instance.Id) is { } other; call = other)
            _ = Try(request, uri, route, call);
        return call;

        ServiceCall? Begin(string? except) => route.View.BeginCall(
            instance => instance.Id != except && !tried.Contains(instance.Id) && route.Serves(instance),
            suspect => MayCall(suspect, route));
    }

    private bool HasOthers(ServiceRoute route, ServiceInstance chosen, HashSet<string> tried)
    {
        var instances = route.View.Instances;
        for (var i = 0; i < instances.Count; i++)
            if (IsOther(instances[i]))
                return true;
        foreach (var suspect in route.View.Suspects)
            if (IsOther(suspect) && MayCall(suspect, route))
                return true;
        return false;

        bool IsOther(ServiceInstance other) => other.Id != chosen.Id && !tried.Contains(other.Id) && route.Serves(other);
    }

    private async Task Try(HttpRequestMessage request, Uri uri, ServiceRoute route, ServiceCall trial)
    {
        using var ending = trial;
        using var late = new CancellationTokenSource(TrialTimeout);
        using var copy = new HttpRequestMessage(IsRepeatable(request) ? request.Method : HttpMethod.Options, uri);
        copy.Version = request.Version;
        copy.VersionPolicy = request.VersionPolicy;
        foreach (var (name, values) in request.Headers.NonValidated.Where(static header => header.Key != "Transfer-Encoding"))
            copy.Headers.TryAddWithoutValidation(name, values);
        var sending = Send(copy, route.Target(uri, trial.Instance), route, trial, hasOthers: true, late.Token);
        await ((Task)sending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (sending.IsCompletedSuccessfully)
            (await sending.ConfigureAwait(false)).Dispose();
    }

    private async Task<HttpResponseMessage> Send(
        HttpRequestMessage request, Uri target, ServiceRoute route, ServiceCall call, bool hasOthers, CancellationToken cancellationToken)
    {
        request.RequestUri = target;
        request.Options.Set(OpenConnections.Key, new(IsForbidden, hasOthers ? ConnectTimeout : Timeout.InfiniteTimeSpan));
        var begun = Stopwatch.GetTimestamp();
        try
        {
            var response = await Direct.SendAsync(request, cancellationToken).ConfigureAwait(false);
            var hasFailed = response.StatusCode is >= HttpStatusCode.InternalServerError and not HttpStatusCode.NotImplemented;
            call.Report(hasFailed ? CallOutcome.Failed : CallOutcome.Succeeded);
            return response;
        }
        catch (Exception problem) when (!OpenConnections.WasForbidden(problem) && ReferenceEquals(request.RequestUri, target))
        {
            var waited = Stopwatch.GetElapsedTime(begun);
            if (cancellationToken.IsCancellationRequested ? waited >= HangsAfter : IsNotConnected(problem))
            {
                call.Report(CallOutcome.Unreachable);
                Unreachable(call.Instance, waited.TotalSeconds, problem.GetBaseException().Message);
            }
            else if (!cancellationToken.IsCancellationRequested || waited >= SlowAfter)
                call.Report(CallOutcome.Failed);
            throw;
        }

        // Forbids new connections to a suspect instance, whose address another process may have taken over. This checks the address being
        // dialed, because the connection pool may call it after the request has already been retried on another instance.
        bool IsForbidden((string Host, int Port) address) =>
            !MayConnectToSuspects(route)
            && ((call.IsSuspect && IsAt(call.Instance, address)) || route.View.Suspects.Any(suspect => IsAt(suspect, address)))
            && !route.View.Instances.Any(instance => IsAt(instance, address));

        bool IsAt(ServiceInstance instance, (string, int) address) =>
            route.EndpointOf(instance) is { } at && OpenConnections.AddressOf(at) == address;
    }

    private bool MayCall(ServiceInstance suspect, ServiceRoute route) =>
        MayConnectToSuspects(route) || (route.EndpointOf(suspect) is { } at && _connections?.Reach(at) == true);

    private bool MayConnectToSuspects(ServiceRoute route) =>
        options.ConnectToSuspects || (_checksName && route.Scheme == Uri.UriSchemeHttps);

    private static HttpRequestException NoInstance(ServiceRoute route, int tried, Exception? last) => new(
        (last as HttpRequestException)?.HttpRequestError ?? HttpRequestError.ConnectionError,
        $"Cannot reach the service {route.View.Service}. " + (last is null
            ? "Its instances are no longer registered, and no connection to them is open. Check that they are up and can reach Quorate."
            : $"Instances tried: {tried}. Last error: {last.Message}"),
        last?.InnerException);

    [LoggerMessage(52, LogLevel.Warning,
        "No response from {Instance} after {Seconds:0.###} s: {Reason} Calls go to other instances unless it responds to later ones.")]
    private partial void Unreachable(ServiceInstance instance, double seconds, string reason);
}
