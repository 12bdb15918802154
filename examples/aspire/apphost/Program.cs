var builder = DistributedApplication.CreateBuilder(args);
var store = builder.AddCluster("store", nodes: 3);
builder.AddProject<Projects.Visits>("visits").WithHttpEndpoint().WithReference(store).WaitFor(store);
builder.Build().Run();
