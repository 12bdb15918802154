return await Cluster.Node.EntryPoint.Main(args);
