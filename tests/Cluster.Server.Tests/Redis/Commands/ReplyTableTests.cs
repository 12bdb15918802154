using System.Text;
using Cluster.Server.Tests.Support;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Server.Tests.Redis.Commands;

/// <summary>
/// The .txt files here hold Redis 7.0's reply to each command. A line is the command, ` => `, and the reply with '|' for line ends. An
/// empty line starts over with an empty database and a new connection.
/// </summary>
public class ReplyTableTests
{
    [Theory]
    [InlineData("strings.txt", 1)]
    [InlineData("strings.txt", 3)]
    [InlineData("transactions.txt", 1)]
    [InlineData("transactions.txt", 3)]
    public async Task Replies_match_those_of_Redis(string file, int shards)
    {
        await using var live = new LiveShards(shards);
        var client = live.Connect();
        var wrong = new StringBuilder();
        int number = 0;
        foreach (string line in File.ReadLines(Path.Combine(Repository.Root, "tests/Cluster.Server.Tests/Redis/Commands", file)))
        {
            number++;
            if (line.Length == 0)
            {
                await client.CallAsync("FLUSHALL");
                await client.DisposeAsync();
                client = live.Connect();
                continue;
            }

            int arrow = line.IndexOf(" => ", StringComparison.Ordinal);
            string reply = await client.CallAsync([.. line[..arrow].Split(' ').Select(word => word == "''" ? "" : word)]);
            if (reply != line[(arrow + 4)..].TrimEnd('|')) wrong.AppendLine($"{file}:{number}: {line}, here {reply}");
        }

        await client.DisposeAsync();
        Assert.Equal("", wrong.ToString());
    }
}
