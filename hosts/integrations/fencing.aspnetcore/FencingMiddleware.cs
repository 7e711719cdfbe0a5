using System.Data.Common;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Extensions.Logging;

namespace Quorate;

/// <summary>Checks a request's fencing token, and writes the error responses. See hosts/docs/dotnet/fencing.md#the-http-protocol.</summary>
internal sealed partial class FencingMiddleware(ITokenStore store, ILogger<FencingMiddleware> logger)
{
    public async Task InvokeAsync(HttpContext context, string resource, RequestDelegate next)
    {
        var header = context.Request.Headers[FencingHeaders.Token];
        if (!FencingHeaders.TryParse(header, out var token))
        {
            await Results.Problem(
                statusCode: header.Count == 0 ? StatusCodes.Status428PreconditionRequired : StatusCodes.Status400BadRequest,
                title: "Fencing token required",
                detail: $"A request to '{resource}' requires the {FencingHeaders.Token} header with your lock's token as a decimal number.")
                .ExecuteAsync(context);
            return;
        }

        // Buffer the body before locking the resource, so that a leader that pauses mid-upload does not block its successor.
        context.Request.EnableBuffering();
        await context.Request.Body.DrainAsync(context.RequestAborted);
        context.Request.Body.Position = 0;

        var isAdmitted = false;
        try
        {
            await store.RunAsync(resource, token, RunEndpoint, context.RequestAborted);
        }
        catch (Exception error) when (!context.Response.HasStarted && error.GetBaseException() is StaleFencingTokenException stale)
        {
            await Refuse(context, resource, stale);
        }
        catch (DbException error) when (!isAdmitted)
        {
            LogUnchecked(error, resource);
            await Results.Problem(
                statusCode: StatusCodes.Status503ServiceUnavailable,
                title: "Fencing token not checked",
                detail: $"Cannot check the fencing token for '{resource}'. The request was not executed. Retry it.")
                .ExecuteAsync(context);
        }

        async Task RunEndpoint()
        {
            isAdmitted = true;
            using var scope = FencingScope.Begin(resource, token);
            await next(context);
        }
    }

    private Task Refuse(HttpContext context, string resource, StaleFencingTokenException stale)
    {
        LogRefused(resource, stale.Token, stale.HighestToken);
        var highest = FencingHeaders.Format(stale.HighestToken);
        context.Response.Headers[FencingHeaders.HighestToken] = highest;
        context.Response.Headers[FencingHeaders.Resource] = Uri.EscapeDataString(resource);
        return Results.Problem(
            statusCode: StatusCodes.Status409Conflict,
            title: "Stale fencing token",
            // Report this endpoint's resource. The original exception may name an internal row or a downstream service's resource.
            detail: new StaleFencingTokenException(resource, stale.Token, stale.HighestToken).Message,
            // Send the tokens as JSON strings, because parsers that use doubles would round them.
            extensions: [new("resource", resource), new("token", FencingHeaders.Format(stale.Token)), new("highestToken", highest)])
            .ExecuteAsync(context);
    }

    [LoggerMessage(1, LogLevel.Warning, "Rejected a request to {Resource}: its fencing token {Token} is lower than {HighestToken}.")]
    private partial void LogRefused(string resource, long token, long highestToken);

    [LoggerMessage(2, LogLevel.Error, "Cannot check the fencing token of a request to {Resource}. Check the AddFencing database.")]
    private partial void LogUnchecked(Exception error, string resource);
}
