using System.Text;
using System.Text.Json;
using Cluster.Server.Api.Slots;
using Cluster.Server.Http.Documents;
using Xunit;

namespace Cluster.Server.Tests.Http.Serving;

public sealed class ApiJsonTests
{
    [Theory]
    [InlineData(typeof(ArchiveDocument), """
        {"nodes":[{"node":"a","state":"off","address":null,"problems":[],"shards":[]},{"node":"b","state":"silent"}]}
        """)]
    [InlineData(typeof(ArchiveDocument), """
        {"nodes":[{"node":"a","state":"behind","address":"/a","lastLagSeconds":0.5,"tails":1,"mergedTails":2,"segments":3,"snapshots":4,
        "bytes":5,"failures":0,"uploadBytesPerSecond":6,"problems":["p"],"shards":[{"shard":0,"name":"n","state":"needs-snapshot",
        "archivedLsn":1,"archivedDigest":"00","archivedTime":2,"committedLsn":3,"segmentsLsn":4,"gapRecords":5,"gapBytes":6,"gapSeconds":0,
        "heldBytes":7,"newestSnapshot":8,"problem":null}]}],"shardCount":1}
        """)]
    [InlineData(typeof(SlotList), """
        {"node":"a","shards":[{"shard":0,"view":"leader","slots":[{"name":"s","kind":"consumer","state":"lost","createdLsn":1,
        "restartLsn":2,"writtenLsn":3,"flushedLsn":4,"appliedLsn":5,"lastSeen":"2026-01-31T09:15:00.123456Z","retainedBytes":6,
        "bytesBeforeLoss":7,"recordsBeforeLoss":null,"idleSecondsBeforeLoss":null,"lostBecause":"x","lostAt":"2026-01-31T09:16:00Z"}]}]}
        """)]
    [InlineData(typeof(SlotOutcome), """{"slot":"s","shards":[{"shard":0},{"shard":1,"error":"e"},{"shard":2,"restartLsn":3}]}""")]
    public void A_document_keeps_its_names_nulls_and_numbers(Type type, string json) => Assert.Equal(
        json.ReplaceLineEndings(""), JsonSerializer.Serialize(JsonSerializer.Deserialize(json, type, ApiJson.Compact), ApiJson.Compact));

    [Fact]
    public void A_field_of_a_later_release_is_skipped() =>
        Assert.Equal("s", ApiJson.Read<SlotOutcome>([.. """{"later":[1],"slot":"s","shards":[]}"""u8]).Slot);

    [Theory]
    [InlineData("null")]
    [InlineData("""{"slot":"s"}""")]
    [InlineData("""{"slot":"s","shards":null}""")]
    public void A_document_without_its_fields_is_refused(string json) =>
        Assert.Throws<JsonException>(() => ApiJson.Read<SlotOutcome>(Encoding.UTF8.GetBytes(json)));
}
