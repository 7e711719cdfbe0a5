using Microsoft.Extensions.Hosting;

namespace Quorate.Simulation;

/// <summary>
/// Provides extension methods for running unmodified applications on simulated machines. The application's thread pool, timers, clocks,
/// random numbers and HTTP connections are simulated. Static fields and files are not; they are shared across all machines and runs.
/// </summary>
public static class ChaosHosting
{
    /// <summary>
    /// Installs an application. Its <c>Main</c> runs when the machine starts and after each crash. It also restarts one second after
    /// returning, or after failing because it lost a session, a lease, or a connection to Quorate or a database. Any other exception that
    /// terminates the process fails the run. The <c>quorate</c> connection string points to the cluster, and other applications can reach
    /// this one at <c>http://COMPUTER</c>.
    /// </summary>
    /// <typeparam name="TProgram">Any type in the application's assembly, usually <c>Program</c>.</typeparam>
    /// <param name="computer">The machine, which must not run anything else.</param>
    /// <param name="args">The arguments to pass to <c>Main</c>.</param>
    /// <returns>The application, whose settings and services the test can override.</returns>
    /// <exception cref="ArgumentException">The assembly has no entry point.</exception>
    /// <exception cref="InvalidOperationException">The machine already runs a program, or the simulation has already started.</exception>
    /// <exception cref="PlatformNotSupportedException">This runtime or platform cannot be simulated.</exception>
    public static ChaosApplication RunApplication<TProgram>(this ChaosComputer computer, params string[] args)
    {
        ArgumentNullException.ThrowIfNull(args);
        var name = typeof(TProgram).Assembly.GetName().Name!;
        var main = typeof(TProgram).Assembly.EntryPoint
            ?? throw new ArgumentException($"The assembly {name} has no Main. Use a type from your application, not {typeof(TProgram)}.");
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
    /// Installs a function as an application, for example to build a host or call your services with an <see cref="HttpClient"/>. It runs
    /// like a <c>Main</c> method, except that if it returns of its own accord, it restarts only after a crash.
    /// </summary>
    /// <param name="computer">The machine, which must not run anything else.</param>
    /// <param name="main">The function to run.</param>
    /// <returns>The application, whose settings and services the test can override.</returns>
    /// <exception cref="InvalidOperationException">The machine already runs a program, or the simulation has already started.</exception>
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

    /// <summary>Returns the SQL database with the specified name, creating an empty one if it does not exist.</summary>
    /// <param name="world">The world.</param>
    /// <param name="name">The database name shown in failure reports, which is also the default connection string name.</param>
    /// <exception cref="PlatformNotSupportedException">This runtime or platform cannot be simulated.</exception>
    public static ChaosSqlDatabase SqlDatabase(this ChaosWorld world, string name)
    {
        ArgumentNullException.ThrowIfNull(world);
        RuntimeHooks.Require();
        return world.ChaosRun.ResourceOf(name, () => new ChaosSqlDatabase(world.ChaosRun, name));
    }

    /// <summary>
    /// Returns the directory of a project that the test project references. This package's MSBuild targets supply the list.
    /// </summary>
    private static string? ProjectFolderOf(string assembly)
    {
        var projects = AppContext.GetData("Quorate.Simulation.Projects") as string ?? "";
        return projects.Split('|').Where(project => Path.GetFileNameWithoutExtension(project) == assembly)
            .Select(Path.GetDirectoryName).FirstOrDefault(Directory.Exists);
    }
}
