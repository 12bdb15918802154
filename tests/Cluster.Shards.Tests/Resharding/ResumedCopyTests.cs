using Cluster.Commands.Collections;
using Cluster.Commands.Placement;
using Cluster.Shards.Resharding;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Xunit;

namespace Cluster.Shards.Tests.Resharding;

/// <summary>Shard 0 becomes 1 and 2, which get the names b and a. An earlier attempt may have left pages in either (M35).</summary>
public sealed class ResumedCopyTests
{
    private static readonly PageOwner Owner = new(Lsn: 7, Number: 1 << 20);

    private readonly CopySorter _sorter =
        new(ShardMap.Initial(1).WithMoveTo([KeyRange.Initial(0, 2), KeyRange.Initial(1, 2)]), isForced: true, 4096) { IsResumed = true };

    [Fact]
    public void A_changed_page_of_an_unknown_owner_is_deleted_in_every_child()
    {
        Replay(Put(new PageKey(Owner, 3).Span, [1]));

        Assert.Equal([(1, KeyOperationKind.Delete), (2, KeyOperationKind.Delete)], Written());
    }

    [Fact]
    public void The_marker_of_an_unknown_owner_goes_to_every_child_and_stays_there()
    {
        Replay(Put(PageKey.MarkerOf(Owner).Span, new byte[PageRange.Bytes]));
        Replay(Delete(PageKey.MarkerOf(Owner).Span));

        Assert.Equal([(1, KeyOperationKind.Put), (2, KeyOperationKind.Put)], Written());
    }

    [Fact]
    public void A_head_that_is_renamed_into_another_child_makes_the_next_attempt_wipe_the_children()
    {
        var head = new byte[PageRange.HeadBytes];
        Owner.Write(head.AsSpan(2));
        byte[] put = Put("a"u8, head, StringHead.Tag);

        Replay([.. Delete("{a}old"u8), .. put]);

        Assert.False(Assert.Throws<CopyBrokenException>(() => Replay([.. Delete("b"u8), .. put])).KeepsCopy);
    }

    private static byte[] Put(ReadOnlySpan<byte> key, byte[] value, byte tag = 0) => Encode(KeyOperationKind.Put, key, value, tag);

    private static byte[] Delete(ReadOnlySpan<byte> key) => Encode(KeyOperationKind.Delete, key, [], 0);

    private static byte[] Encode(KeyOperationKind kind, ReadOnlySpan<byte> key, byte[] value, byte tag)
    {
        var encoded = new byte[KeyOperationWriter.Length(key.Length, value.Length, expiresAt: 0)];
        KeyOperationWriter.Write(encoded, kind, key, value, expiresAt: 0, tag);
        return encoded;
    }

    private void Replay(byte[] record) => _sorter.Add(0, [.. BitConverter.GetBytes(record.Length), .. record], isLog: true);

    private List<(int Child, KeyOperationKind Kind)> Written() =>
    [
        .. _sorter.Take().SelectMany(static of =>
        {
            List<KeyOperation> operations = [];
            CopySorter.ListOperations(of.Parts.Single().WrittenSpan, operations);
            return operations.Select(operation => (of.Child, operation.Kind));
        }),
    ];
}
