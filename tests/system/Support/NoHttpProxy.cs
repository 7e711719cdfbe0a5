using System.Net;

[assembly: AssemblyFixture(typeof(Quorate.Tests.Support.NoHttpProxy))]

namespace Quorate.Tests.Support;

/// <summary>
/// Makes all tests ignore the http_proxy environment variable. Otherwise .NET would send even requests for 127.0.0.1 through the proxy.
/// </summary>
public sealed class NoHttpProxy
{
    public NoHttpProxy() => HttpClient.DefaultProxy = new WebProxy();
}
