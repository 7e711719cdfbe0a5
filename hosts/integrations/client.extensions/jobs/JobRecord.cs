using System.Text.Json;
using System.Text.Json.Serialization;

namespace Quorate;

/// <summary>
/// The state that all instances of a scheduled job share. It is the JSON in the znode <c>record</c> below the job's path.
/// </summary>
/// <param name="Schedule">The cron schedule currently in effect.</param>
/// <param name="Through">
/// The time up to which the schedule has been processed. No run due at or before it will start, except for retries of
/// <see cref="Pending"/>. It never decreases.
/// </param>
internal sealed record JobRecord(ScheduleText Schedule, DateTimeOffset Through)
{
    private const int YearMin = 1900, YearMax = 2499;

    /// <summary>
    /// The time at which a leader configured with a different schedule took over, or null. The old <see cref="Schedule"/> stays in effect
    /// until the runs that were due by this time have been started or skipped.
    /// </summary>
    public DateTimeOffset? ScheduleEnd { get; init; }

    /// <summary>The run that has started but has neither succeeded nor been abandoned, or null if there is none.</summary>
    public PendingRun? Pending { get; init; }

    public CompletedRun? LastSuccess { get; init; }

    /// <summary>The due time of the most recently abandoned run. Reset to null when a later run succeeds.</summary>
    public DateTimeOffset? GivenUp { get; init; }

    /// <exception cref="InvalidDataException">The data is not a valid job record.</exception>
    public static JobRecord Parse(ReadOnlySpan<byte> data, string path)
    {
        try
        {
            var record = JsonSerializer.Deserialize(data, JobRecordJson.Default.JobRecord) ?? throw new JsonException("It is null.");
            return record.FindFault() is { } fault ? throw new JsonException(fault) : record;
        }
        catch (JsonException problem)
        {
            throw new InvalidDataException(
                $"{path} is not a scheduled job record. {problem.Message} " +
                "Correct it, give the job its own path, or delete this znode to start over.", problem);
        }
    }

    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this, JobRecordJson.Default.JobRecord);

    /// <summary>Returns an error message if a value is out of range; otherwise null.</summary>
    private string? FindFault()
    {
        if (Through.Year is < YearMin or > YearMax)
            return $"'through' is {Through:u}, but must be in the years {YearMin} to {YearMax}.";
        if (Pending is { Attempts: < 0 } or { Failures: < 0 } or { Interruptions: < 0 })
            return "'pending' has a negative count.";
        return null;
    }
}

/// <summary>A cron expression, and the id of its time zone.</summary>
internal sealed record ScheduleText(string Cron, string TimeZone)
{
    public override string ToString() => $"'{Cron}' in {TimeZone}";
}

/// <summary>A run that is not complete yet.</summary>
/// <param name="Due">When it was due.</param>
/// <param name="Attempts">How many attempts have begun.</param>
/// <param name="Failures">How many attempts have failed.</param>
/// <param name="RetryAt">When the next attempt is due; null unless the last attempt has failed.</param>
internal sealed record PendingRun(DateTimeOffset Due, int Attempts, int Failures = 0, DateTimeOffset? RetryAt = null)
{
    /// <summary>How many attempts were recorded as cancelled by a shutdown or by the end of their leadership.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Interruptions { get; init; }

    /// <summary>How many attempts have no recorded outcome, as after a crash. That includes an attempt that is still running.</summary>
    [JsonIgnore]
    public int Unrecorded => Attempts - Failures - Interruptions;
}

/// <summary>The due time and the completion time of a successful run.</summary>
internal sealed record CompletedRun(DateTimeOffset Due, DateTimeOffset Completed);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(JobRecord))]
internal sealed partial class JobRecordJson : JsonSerializerContext;
