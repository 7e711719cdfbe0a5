using System.Text.Json;
using System.Text.Json.Serialization;

namespace Quorate;

/// <summary>All that the instances of a scheduled job share. It is the JSON in the znode <c>record</c> below the job's path.</summary>
/// <param name="Schedule">The schedule that makes runs due.</param>
/// <param name="Through">No run that is due at or before this time will begin, except <see cref="Pending"/>. It never decreases.</param>
internal sealed record JobRecord(ScheduleText Schedule, DateTimeOffset Through)
{
    /// <summary>When a leader with another schedule came. <see cref="Schedule"/> stays until its runs up to then have begun.</summary>
    public DateTimeOffset? ScheduleEnd { get; init; }

    /// <summary>The run that has begun, and is neither complete nor given up.</summary>
    public PendingRun? Pending { get; init; }

    public CompletedRun? LastSuccess { get; init; }

    /// <summary>The due time of the last run that was given up, until a later run is complete.</summary>
    public DateTimeOffset? GivenUp { get; init; }

    /// <exception cref="InvalidDataException">The data are no record.</exception>
    public static JobRecord Parse(ReadOnlySpan<byte> data, string path)
    {
        try
        {
            return JsonSerializer.Deserialize(data, JobRecordJson.Default.JobRecord) ?? throw new JsonException("The data are null.");
        }
        catch (JsonException problem)
        {
            throw new InvalidDataException(
                $"{path} is not the record of a scheduled job. Give the job a path of its own, or delete this znode to start anew.",
                problem);
        }
    }

    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this, JobRecordJson.Default.JobRecord);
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
internal sealed record PendingRun(DateTimeOffset Due, int Attempts, int Failures = 0, DateTimeOffset? RetryAt = null);

/// <summary>When a run was due, and when it was complete.</summary>
internal sealed record CompletedRun(DateTimeOffset Due, DateTimeOffset Completed);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(JobRecord))]
internal sealed partial class JobRecordJson : JsonSerializerContext;
