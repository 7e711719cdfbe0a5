using Quorate.Mutation;

// Parse the worker's arguments by hand. A worker process runs with the test project's dependencies, which do not include
// System.CommandLine.
return args switch
{
    [Worker.Serves, var mutantCount] => Worker.Serve(mutantCount),
    [Worker.ListsTests] => Worker.ListTests(),
    _ => MutationCommand.Run(args),
};
