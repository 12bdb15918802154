using Cluster.Commands.Protocol;
using Cluster.Commands.Table;
using Cluster.Shards.Status;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Execution;

public sealed class KeyRequestTests : PartTestKit
{
    public KeyRequestTests() => Lead();

    /// <summary>Older builds send and expect exactly these bytes.</summary>
    [Theory]
    [InlineData("get k", 1, 0, "")]
    [InlineData("set k v xx get keepttl", 2, 26, "76")]
    [InlineData("psetex k 1 v", 2, 4, "18FCFFFFFFFFFFFF76")]
    [InlineData("setnx k v", 2, 1, "76")]
    [InlineData("expiretime k", 8, 24, "")]
    [InlineData("decrby k 2", 9, 0, "FEFFFFFFFFFFFFFF")]
    [InlineData("append k v", 10, 0, "76")]
    [InlineData("setrange k 3 v", 11, 0, "030000000000000076")]
    [InlineData("getrange k 1 2", 12, 0, "01000000000000000200000000000000")]
    [InlineData("pexpireat k 1 xx lt", 14, 66, "E803000000000000")]
    [InlineData("getex k ex x", 17, 5, "0000000000000000")]
    [InlineData("getex k persist", 17, 0, "")]
    public void A_parsed_command_keeps_its_form_between_nodes(string command, int kind, int flags, string value)
    {
        var batch = BatchOf(command);
        Assert.Equal((kind, flags, value), ((int)batch[0].Kind, (int)batch[0].Flags, Convert.ToHexString(batch.Value(0))));
    }

    [Theory]
    [InlineData("setbit k 500000000 1")]
    [InlineData("bitfield k set u8 0 1 set u8 500000000 1")]
    [InlineData("setrange k 60000000 v")]
    public void A_string_that_is_refused_for_memory_is_not_built(string command)
    {
        var (appender, batch) = (Beside(keyBytesMax: long.MaxValue, graceBytes: 0), BatchOf(command));
        long before = GC.GetAllocatedBytesForCurrentThread();
        appender.Evaluate(batch, Core.Term);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1 << 20);
        Assert.Contains("OOM ", TestClient.Text(batch, 0));
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1L << 40, true)]
    public void A_move_adds_a_key_to_a_full_replica_only_within_its_reserve(long graceBytes, bool isMoved)
    {
        Beside(keyBytesMax: long.MaxValue, graceBytes).Evaluate(BatchOf("rpush jobs a b"), Core.Term);
        Beside(keyBytesMax: 0, graceBytes).Evaluate(BatchOf("lmove jobs taken left left"), Core.Term);
        Assert.Equal(isMoved, Store.Find("taken"u8).Found);
    }

    /// <summary>A leader whose follower has these limits.</summary>
    private BatchAppender Beside(long keyBytesMax, long graceBytes)
    {
        var cell = Node.Services.Directory[0];
        cell.OtherReplicas = new ReplicaMemory("small", keyBytesMax, graceBytes, RecordBytesMax: 4 << 20);
        return new BatchAppender(Store, Node.Services.Hybrid, WritePolicy.Quorum, cell: cell);
    }

    private static CommandBatch BatchOf(string command)
    {
        var (batch, list) = (CommandBatch.Rent(), new ArgumentList());
        foreach (string word in command.Split(' ')) list.Add(TestClient.Bytes(word));
        if (DataCommands.Find(list.Arguments[0])!.Parser is { } parse) batch.Arguments.AddRequest(parse(list.Arguments));
        else batch.Arguments.AddCall(list.Arguments, writes: true, protocol: 2);
        return batch;
    }
}
