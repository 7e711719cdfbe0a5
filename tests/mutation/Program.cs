using Quorate.Mutation;

// A worker has only the libraries of the tests, and no parser of command lines.
return args switch
{
    [Worker.Serves, var mutantCount] => Worker.Serve(mutantCount),
    [Worker.ListsTests] => Worker.ListTests(),
    _ => MutationCommand.Run(args),
};
