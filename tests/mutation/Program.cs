using Quorate.Mutation;

// Match the worker commands by hand, because a worker runs with the tests' dependencies, which lack System.CommandLine.
return args switch
{
    [Worker.Serves, var mutantCount] => Worker.Serve(mutantCount),
    [Worker.ListsTests] => Worker.ListTests(),
    _ => MutationCommand.Run(args),
};
