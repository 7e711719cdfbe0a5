namespace Quorate;

/// <summary>A scheduled job as the application has added it, and the paths of its znodes.</summary>
internal sealed class JobDefinition
{
    /// <exception cref="ArgumentException">The path, the schedule or an option is invalid.</exception>
    public JobDefinition(Type service, string path, string schedule, ScheduledJobOptions options)
    {
        if (ZnodePath.Checked(path) == "/")
            throw new ArgumentException($"{service.Name} needs a path of its own, such as '/jobs/nightly'.", nameof(path));
        if (options.FindFault() is { } fault)
            throw new ArgumentException($"An option of {service.Name} is invalid. {fault}");
        Service = service;
        Path = path;
        Options = options;
        try
        {
            Rules = new(JobSchedule.Parse(schedule, options.TimeZone), options);
        }
        catch (FormatException problem)
        {
            throw new ArgumentException(
                $"The schedule '{schedule}' of {service.Name} is invalid. {problem.Message} " +
                "Write minute, hour, day of the month, month and day of the week, as in '0 2 * * *'.", nameof(schedule), problem);
        }
    }

    public Type Service { get; }

    public string Name => Service.Name;

    public string Path { get; }

    public ScheduledJobOptions Options { get; }

    public JobRules Rules { get; }

    public string ElectionPath => $"{Path}/leader";

    public string RecordPath => $"{Path}/record";

    public string ClockPath => $"{Path}/clock";
}
