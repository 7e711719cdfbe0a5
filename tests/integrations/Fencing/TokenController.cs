using Microsoft.AspNetCore.Mvc;

namespace Quorate.Tests.Integrations.Fencing;

/// <summary>A controller that answers with the token of its scope.</summary>
public sealed class TokenController : ControllerBase
{
    [Route("/controller/token")]
    public string Token() => $"token {FencingScope.Token}";
}
