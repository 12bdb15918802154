using System.Text;

namespace Cluster.Buckets.Tests.Bson;

public class JsonDocumentsTests
{
    [Fact]
    public void Pieces_of_any_size_give_the_same_documents_and_lines()
    {
        const string Text = "\uFEFF[\r\n {\"a\": [1, {\"b\": \"}é\\\"\"}],\n \"c\": 1.5},\n\n {}\n]\n[] {\"d\": null} {}\n[{},{}]\n\n";
        for (int size = 1; size < Text.Length + 5; size++)
            Assert.Equal(["""2 {"a":[1,{"b":"}é\""}],"c":1.5}""", "5 {}", """7 {"d":null}""", "7 {}", "8 {}", "8 {}"], Read(Text, size));
    }

    [Theory]
    [InlineData("[{}", "invalid JSON")]
    [InlineData("[{},", "invalid JSON")]
    [InlineData("[{},\n", "invalid JSON")]
    [InlineData("[", "invalid JSON")]
    [InlineData("{} {", "invalid JSON")]
    [InlineData("{} {\"a\": ", "invalid JSON")]
    [InlineData("{} {\"a\": {}", "invalid JSON")]
    [InlineData("{}\n{\"a\": 1\n{}", "begins in line 2")]
    [InlineData("[{},\n[{}]]", "line 2: a document must be an object")]
    [InlineData("{}\n12", "line 2: a document must be an object")]
    [InlineData("\n{\"photo\": {\"$binary\": \"?\"}}", "line 2: invalid JSON in the field photo")]
    public void Cut_or_wrong_text_is_refused(string text, string message)
    {
        foreach (int size in new[] { 1, 2, 100 }) Assert.Contains(message, Assert.Throws<BucketException>(() => Read(text, size)).Message);
    }

    [Fact]
    public void The_wrappers_of_LiteDB_become_their_types() => Assert.Equal(
        [new BsonBinaryData([1, 2]), new BsonBinaryData(Guid.AllBitsSet, GuidRepresentation.Standard), BsonMinKey.Value,
            BsonMaxKey.Value, new BsonDateTime(1123)],
        JsonInput.ParseDocument("""
            {"b": {"$binary": "AQI="}, "g": {"$guid": "ffffffff-ffff-ffff-ffff-ffffffffffff"}, "l": {"$minValue": "1"},
             "h": {"$maxValue": "1"}, "d": {"$date": "1970-01-01T00:00:01.1230000Z"}}
            """).Values);

    private static List<string> Read(string text, int size)
    {
        var (reader, found, rest) = (new JsonDocuments(), new List<string>(), ReadOnlyMemory<byte>.Empty);
        foreach (byte[] piece in Encoding.UTF8.GetBytes(text).Chunk(size).Append([]))
        {
            rest = (byte[])[.. rest.Span, .. piece];
            while (reader.Read(ref rest, isEnd: piece.Length == 0) is { } document) found.Add($"{reader.Line} {JsonText.Of(document)}");
        }

        return found;
    }
}
