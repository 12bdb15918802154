using System.Text;
using Cluster.Commands.Table;

namespace Cluster.Commands.Tests.Table;

public sealed class CommandIndexTests
{
    private static readonly CommandIndex<DataCommand> Index = new(DataCommands.All);

    [Fact]
    public void A_name_is_found_in_any_case_and_with_no_other_change_of_a_byte()
    {
        var byName = DataCommands.All.ToDictionary(command => command.Name);
        foreach (var command in DataCommands.All)
        {
            Assert.Same(command, Index.Find(Encoding.ASCII.GetBytes(command.Name.ToUpperInvariant())));
            for (int at = 0; at < command.NameBytes.Length; at++)
            {
                byte[] name = [.. command.NameBytes];
                for (int value = 0; value <= byte.MaxValue; value++)
                {
                    name[at] = (byte)value;
                    Assert.Same(byName.GetValueOrDefault(Encoding.Latin1.GetString(name).ToLowerInvariant()), Index.Find(name));
                }
            }
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData("h")]
    [InlineData("hse")]
    [InlineData("hset\0")]
    [InlineData("hsethset")]
    [InlineData("zrangebyscor")]
    [InlineData("zrangebyscorezrangebyscorezrangebyscore")]
    public void A_shorter_or_longer_name_is_unknown(string name) => Assert.Null(Index.Find(Encoding.ASCII.GetBytes(name)));
}
