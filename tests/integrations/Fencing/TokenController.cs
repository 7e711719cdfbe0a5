using Microsoft.AspNetCore.Mvc;

namespace Quorate.Tests.Integrations.Fencing;

/// <summary>A controller that responds with the fencing token of the current <c>FencingScope</c>.</summary>
public sealed class TokenController : ControllerBase
{
    [Route("/controller/token")]
    public string Token() => $"token {FencingScope.Token}";
}
