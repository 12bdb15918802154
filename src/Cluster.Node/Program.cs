using Cluster.Node.CommandLine;
using Cluster.Node.CommandLine.Sqlite;

ReplicatorRuntime.Apply(args);
ClusterProgram.Preload(args);
return await StandardStreams.RunAsync(() => ClusterProgram.RunAsync(args, Console.Out, Console.Error));
