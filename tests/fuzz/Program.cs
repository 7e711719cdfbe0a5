using Quorate.Fuzz;

return args switch
{
    ["targets"] => Commands.ListTargets(),
    ["check"] => Commands.Check(),
    ["prepare", var target, var folder] => Commands.Prepare(FuzzTarget.Named(target), folder),
    ["fuzz", var target] => Commands.Fuzz(FuzzTarget.Named(target)),
    ["replay", var target, .. var files] => Commands.Replay(FuzzTarget.Named(target), files),
    _ => Commands.PrintUsage(),
};
