var builder = DistributedApplication.CreateBuilder(args);
var store = builder.AddCluster("store", nodes: 3).WithSetting("cluster.defaults", "0.5");
builder.AddProject<Projects.Visits>("visits").WithHttpEndpoint().WithReference(store).WaitFor(store);
builder.Build().Run();
