using Microsoft.Extensions.Hosting;

namespace Quorate.Simulation;

/// <summary>
/// The methods that run unchanged applications on simulated computers. The thread pool, timers, clocks, random numbers and HTTP connections
/// of such an application are simulated. Static fields and files are not: all computers and all runs share them.
/// </summary>
public static class ChaosHosting
{
    /// <summary>
    /// Installs an application. Its <c>Main</c> runs when the computer starts, after each crash, and a second after it has returned or has
    /// failed for a lost session, lease or connection to Quorate or a database. Other exceptions that end the process fail the run.
    /// The connection string <c>quorate</c> leads to the ensemble, and other applications reach this one at <c>http://COMPUTER</c>.
    /// </summary>
    /// <typeparam name="TProgram">Any type in the assembly of the application, usually <c>Program</c>.</typeparam>
    /// <param name="computer">The computer. It runs nothing else.</param>
    /// <param name="args">The arguments of <c>Main</c>.</param>
    /// <returns>The application, whose settings and services the test can override.</returns>
    /// <exception cref="ArgumentException">The assembly has no entry point.</exception>
    /// <exception cref="InvalidOperationException">The computer already runs something, or time has started in the world.</exception>
    /// <exception cref="PlatformNotSupportedException">This runtime or platform cannot be simulated.</exception>
    public static ChaosApplication RunApplication<TProgram>(this ChaosComputer computer, params string[] args)
    {
        ArgumentNullException.ThrowIfNull(args);
        var name = typeof(TProgram).Assembly.GetName().Name!;
        var main = typeof(TProgram).Assembly.EntryPoint
            ?? throw new ArgumentException($"The assembly {name} has no Main. Name a type of your application, not {typeof(TProgram)}.");
        var application = computer.RunApplication(RunMain);
        application.Assembly = typeof(TProgram).Assembly;
        return application
            .UseSetting($"DOTNET_{HostDefaults.ApplicationKey}", name)
            .UseSetting($"DOTNET_{HostDefaults.ContentRootKey}", ProjectFolderOf(name) ?? AppContext.BaseDirectory);

        Task RunMain(ChaosComputer _)
        {
            object[] parameters = main.GetParameters().Length == 0 ? [] : [args.Clone()];
            var code = main.Invoke(null, BindingFlags.DoNotWrapExceptions, binder: null, parameters, culture: null);
            ApplicationProcess.Current!.MainReturned(code as int? ?? 0);
            return Task.CompletedTask;
        }
    }

    /// <summary>
    /// Installs a function as an application, such as one that builds a host or calls your services with an <see cref="HttpClient"/>. It
    /// runs as a <c>Main</c> does, but after it has returned only a crash starts it again.
    /// </summary>
    /// <param name="computer">The computer. It runs nothing else.</param>
    /// <param name="main">The function.</param>
    /// <returns>The application, whose settings and services the test can override.</returns>
    /// <exception cref="InvalidOperationException">The computer already runs something, or time has started in the world.</exception>
    /// <exception cref="PlatformNotSupportedException">This runtime or platform cannot be simulated.</exception>
    public static ChaosApplication RunApplication(this ChaosComputer computer, Func<ChaosComputer, Task> main)
    {
        ArgumentNullException.ThrowIfNull(computer);
        ArgumentNullException.ThrowIfNull(main);
        var application = new ChaosApplication(computer.ChaosRun, () => main(computer));
        computer.Install(simulated => new ApplicationProcess(simulated, application));
        RuntimeHooks.Require();
        HostInterceptor.Subscribe();
        return application;
    }

    /// <summary>Returns the SQL database with this name, and adds an empty one if there is none.</summary>
    /// <param name="world">The world.</param>
    /// <param name="name">The name of the database in stories, and by default of its connection string.</param>
    /// <exception cref="PlatformNotSupportedException">This runtime or platform cannot be simulated.</exception>
    public static ChaosSqlDatabase SqlDatabase(this ChaosWorld world, string name)
    {
        ArgumentNullException.ThrowIfNull(world);
        RuntimeHooks.Require();
        return world.ChaosRun.ResourceOf(name, () => new ChaosSqlDatabase(world.ChaosRun, name));
    }

    /// <summary>Finds a project among those that the test refers to. The targets of this package list them.</summary>
    private static string? ProjectFolderOf(string assembly)
    {
        var projects = AppContext.GetData("Quorate.Simulation.Projects") as string ?? "";
        return projects.Split('|').Where(project => Path.GetFileNameWithoutExtension(project) == assembly)
            .Select(Path.GetDirectoryName).FirstOrDefault(Directory.Exists);
    }
}
