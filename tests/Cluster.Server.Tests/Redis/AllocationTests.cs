using System.Buffers;
using System.Text;
using Cluster.Commands.Collections;
using Cluster.Commands.Protocol;
using Cluster.Server.Backend;
using Cluster.Server.Redis;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Pipeline;
using Cluster.Server.Redis.Protocol;
using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Redis;

/// <summary>Runs alone, because a parallel test could take the pooled batches and buffers between two rounds.</summary>
[CollectionDefinition(nameof(AllocationTests), DisableParallelization = true)]
[Collection(nameof(AllocationTests))]
public class AllocationTests
{
    [Fact]
    public void Parsing_routing_and_answering_a_command_allocates_nothing()
    {
        var shards = new FakeShards(4);
        var services = new RespServices(Guid.NewGuid(), "node-1", new FixedTopology(), new RespOptions())
        {
            Backend = new RespBackend(shards.Router, shards.Directory),
        };
        for (int shard = 0; shard < 4; shard++) shards.Hold(shard);
        var session = new ClientSession(1, null, null);
        var router = new CommandRouter(services, session);
        var round = new ReplyRound(new ConnectionLane(services.Guard));
        var parser = new RespParser();
        var output = new ArrayBufferWriter<byte>(4096);
        byte[] commands = Encoding.ASCII.GetBytes(
            string.Concat(
                Enumerable.Range(0, 50).Select(i => RespClient.Encode("SET", $"key{i}", "value") + RespClient.Encode("GET", $"key{i}"))));

        long allocated = 0;
        for (int run = 0; run < 60; run++)
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            round.Begin(2);
            router.Begin(round);
            int at = 0;
            while (at < commands.Length)
            {
                if (parser.Parse(commands.AsSpan(at)) != ParseStatus.Command) Assert.Fail("not a command");
                var arguments = new CommandArguments(commands.AsSpan(at), parser.Arguments);
                router.Execute(CommandTable.Find(arguments[0]), arguments);
                at += parser.Consumed;
                parser.Next();
            }

            router.End();
            for (int i = 0; i < round.Batches; i++)
            {
                var batch = round.Batch(i);
                for (int command = 0; command < batch.Count; command++) batch.Replies.SetOk(command);
            }

            round.Writer.Write(output);
            output.ResetWrittenCount();
            if (run >= 30) allocated += GC.GetAllocatedBytesForCurrentThread() - before;
        }

        Assert.InRange(allocated, 0, 1024); // over 3,000 commands
    }
}
