using Cluster.Persistence.Tests.Support;

// The entry point of the child process that tests kill.
return args is ["persist", var folder] ? await PersistingProcess.Run(folder) : 1;
