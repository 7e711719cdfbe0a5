using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Quorate.Simulation.Applications;

/// <summary>Logs an exception that the application turns into status 500. ASP.NET Core does not log handled exceptions.</summary>
internal sealed class ServerErrorFilter(ApplicationProcess process) : IStartupFilter
{
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => pipeline => next(pipeline.Use(Watch));

    private async Task Watch(HttpContext context, RequestDelegate next)
    {
        var problem = await ThrownExceptions.LastOf(() => next(context));
        if (problem is not null && context.Response.StatusCode == StatusCodes.Status500InternalServerError)
            process.Logged(LogLevel.Error, problem, () => $"{context.Request.Method} {context.Request.Path} returned status 500.");
    }
}
