namespace Quorate.Cli;

/// <summary>Factory methods for command-line options.</summary>
internal static class ValueOption
{
    /// <summary>
    /// Creates an option that takes a value. <paramref name="valueName"/> is the value's placeholder in the help text, such as FILE.
    /// </summary>
    public static Option<T> Of<T>(string name, string valueName, string description, Func<T>? byDefault = null) =>
        new(name) { HelpName = valueName, Description = description, DefaultValueFactory = byDefault is null ? null : _ => byDefault() };

    public static Option<bool> Flag(string name, string description) => new(name) { Description = description };

    public static Option<string> To(string valueName, string description) =>
        new("--to") { HelpName = valueName, Description = description, Required = true };

    /// <summary>
    /// Rejects a new data directory whose name is probably a mistake, such as --to=~/data, which shells do not expand. The server would
    /// start empty in the intended one.
    /// </summary>
    public static Option<T> ForNewFolder<T>(this Option<T> option)
    {
        option.Validators.Add(static result =>
        {
            if (result.Tokens is [{ Value: var path }] && MisreadPaths.FaultOfNew(path) is { } fault)
                result.AddError($"{result.Option.Name} {path} is not allowed: {fault}.");
        });
        return option;
    }

    /// <summary>Creates the option --dataLogDir, for a command that reads the files of a member.</summary>
    public static Option<string?> Journal() =>
        Of<string?>("--dataLogDir", "DIR", "The journal directory, if it is separate from the data directory and the command reads it.");

    /// <summary>Creates the --wait option, which accepts from <paramref name="least"/> seconds up to one day.</summary>
    public static Option<int> Wait(string description, int byDefault, int least)
    {
        var wait = Of("--wait", "SECONDS", description, () => byDefault);
        wait.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: var text }]
                && (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var time) || time < least || time > 86_400))
                result.AddError($"--wait {text} is not allowed: expected {least} to 86400 seconds.");
        });
        return wait;
    }
}
