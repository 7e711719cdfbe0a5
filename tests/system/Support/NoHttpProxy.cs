using System.Net;

[assembly: AssemblyFixture(typeof(Quorate.Tests.Support.NoHttpProxy))]

namespace Quorate.Tests.Support;

/// <summary>Makes all tests ignore the variable http_proxy. .NET would send even their requests for 127.0.0.1 to that proxy.</summary>
public sealed class NoHttpProxy
{
    public NoHttpProxy() => HttpClient.DefaultProxy = new WebProxy();
}
