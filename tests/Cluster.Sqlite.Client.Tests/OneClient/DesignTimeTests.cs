using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.Extensions.DependencyInjection;

namespace Cluster.Sqlite.Client.Tests.OneClient;

/// <summary>The calls that `dotnet ef` makes.</summary>
[Collection(nameof(TestNode))]
public sealed class DesignTimeTests(TestNode node)
{
    [Theory]
    [InlineData(null)]
    [InlineData("Hosts=127.0.0.1:1")]
    public void A_context_needs_no_connection_string_and_takes_the_clients_later(string? configured)
    {
        string name = Service.NewName();
        using var service = new Service(configured, (client, _) => client.AddDbContext<Desk>(name));
        using var scope = service.Services.CreateScope();
        EF.IsDesignTime = true;
        Desk desk;
        try
        {
            desk = scope.ServiceProvider.GetRequiredService<Desk>();
        }
        finally
        {
            EF.IsDesignTime = false;
        }

        Assert.Contains("__EFMigrationsHistory", desk.GetService<IHistoryRepository>().GetCreateScript());
        if (configured is null)
            Assert.Contains("--connection", Assert.Throws<InvalidOperationException>(() => desk.Database.Migrate()).Message);
        desk.Database.SetConnectionString($"Hosts={node.Host}");
        desk.Database.Migrate();
        using var created = TestNode.Open($"Nodes={node.Address};Database={name}");
        Assert.Equal(0, created.ExecuteScalar<int>("SELECT count(*) FROM __EFMigrationsHistory"));
    }

    private sealed class Desk(DbContextOptions<Desk> options) : DbContext(options);
}
