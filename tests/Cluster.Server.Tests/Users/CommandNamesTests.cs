using Cluster.Server.Redis.Commands;
using Cluster.Server.Users;
using Xunit;

namespace Cluster.Server.Tests.Users;

public class CommandNamesTests
{
    [Fact]
    public void Rules_know_exactly_the_commands_of_the_Redis_port() =>
        Assert.Equal(CommandTable.WithSubcommands.Select(command => command.Name).Order(), CommandNames.All.Order());
}
