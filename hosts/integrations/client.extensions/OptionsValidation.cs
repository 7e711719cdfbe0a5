namespace Quorate;

/// <summary>
/// Validates <c>QuorateOptions</c> at application startup. Each error names the invalid option and describes a valid value.
/// </summary>
internal sealed class OptionsValidation : IValidateOptions<QuorateOptions>
{
    public ValidateOptionsResult Validate(string? name, QuorateOptions options)
    {
        var faults = new List<string>();
        CheckConnectionString($"ConnectionStrings:{options.ConnectionName}", options.ConnectionString, faults);
        CheckSpan(nameof(options.SessionTimeout), options.SessionTimeout, "00:00:10", faults);
        CheckSpan(nameof(options.ConnectTimeout), options.ConnectTimeout, "00:00:30", faults);
        if (options.RequestTimeout != Timeout.InfiniteTimeSpan)
            CheckSpan(nameof(options.RequestTimeout), options.RequestTimeout, "00:00:30", faults);
        CheckSpan(nameof(options.HealthCheckPeriod), options.HealthCheckPeriod, "00:00:02", faults);
        if (options.DrainTime != TimeSpan.Zero)
            CheckSpan(nameof(options.DrainTime), options.DrainTime, "00:00:03", faults);
        if (options.CacheMaxAge <= TimeSpan.Zero)
            faults.Add($"{Key(nameof(options.CacheMaxAge))} is {options.CacheMaxAge}: it must be positive.");
        if (options.LockDelay < TimeSpan.Zero || options.LockDelay > TimeSpan.FromMinutes(1))
            faults.Add($"{Key(nameof(options.LockDelay))} is {options.LockDelay}: it must be between 0 and 1 minute, such as 00:00:01.");
        if (options.ServicesRoot is not ("/" or ['/', .., not '/']))
            faults.Add(
                $"{Key(nameof(options.ServicesRoot))} is '{options.ServicesRoot}': " +
                $"it must be a znode path, such as {ServiceRegistry.DefaultRoot}.");
        else if (TypedValues.RootFault(options.ServicesRoot) is { } ofRoot)
            faults.Add($"{Key(nameof(options.ServicesRoot))} is '{options.ServicesRoot}': it {ofRoot}.");
        if (options.Credential is { } credential && TypedValues.CredentialFault(credential) is { } ofCredential)
            faults.Add($"{Key(nameof(options.Credential))} {ofCredential}. (The value is not shown.)");
        var which = string.IsNullOrEmpty(name) ? "" : $"Connection '{name}': ";
        return faults.Count == 0 ? ValidateOptionsResult.Success : ValidateOptionsResult.Fail(faults.Select(fault => which + fault));
    }

    private static void CheckConnectionString(string key, string text, List<string> faults)
    {
        if (string.IsNullOrWhiteSpace(text))
        {
            faults.Add($"{key} is not set: list the servers, such as host1:2181,host2:2181/production.");
            return;
        }
        try
        {
            _ = ConnectionString.Parse(text);
        }
        catch (ArgumentException fault)
        {
            faults.Add($"{key}: {fault.Message}");
        }
    }

    private static void CheckSpan(string name, TimeSpan span, string example, List<string> faults)
    {
        if (span <= TimeSpan.Zero || span > TimeSpan.FromDays(1))
            faults.Add($"{Key(name)} is {span}: it must be positive and at most one day, such as {example}.");
    }

    private static string Key(string name) => $"{OptionsBinding.Section}:{name}";
}
