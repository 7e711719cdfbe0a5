namespace Quorate;

/// <summary>
/// The validated configuration of a scheduled job, as passed to <c>AddScheduledJob</c>, and the paths of the job's znodes.
/// </summary>
internal sealed class JobDefinition
{
    /// <exception cref="ArgumentException">The path, the schedule or an option is invalid.</exception>
    public JobDefinition(Type service, string path, string schedule, ScheduledJobOptions options)
    {
        if (ZnodePath.Checked(path) == "/")
            throw new ArgumentException($"{service.Name} needs its own path, such as '/jobs/nightly'.", nameof(path));
        if (options.FindFault() is { } fault)
            throw new ArgumentException($"{service.Name} has an invalid option. {fault}");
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
                $"The schedule '{schedule}' for {service.Name} is invalid. {problem.Message} " +
                "Specify minute, hour, day of month, month and day of week, such as '0 2 * * *'.", nameof(schedule), problem);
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
