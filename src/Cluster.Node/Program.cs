using Cluster.Node.CommandLine;

return await StandardStreams.RunAsync(() => ClusterProgram.RunAsync(args, Console.Out, Console.Error));
