using System.Text;
using System.Text.Json;
using Cluster.Buckets.Collections;

namespace Cluster.Buckets.Tests.Bson;

public sealed class JsonTranscoderTests
{
    private readonly JsonTranscoder _transcoder = new();

    [Fact]
    public void Every_kind_of_value_comes_back_with_the_same_bytes()
    {
        var document = BsonDocument.Parse("""
            {"$type": "dog", "_id": ObjectId("65f000000000000000000001"), "guid": UUID("3b241101-e2bb-4255-8caf-4136c566a962"), "int": -7,
             "price": NumberDecimal("-1.50"), "huge": NumberDecimal("1E+6000"), "notNumber": NumberDecimal("NaN"), "whole": 5.0,
             "long": NumberLong(-5), "wide": NumberLong("9007199254740993"), "nan": NaN, "zero": -0.0, "tiny": 1E-300, "no": false,
             "bytes": BinData(0, "+/8="), "other": BinData(128, "AAE="), "date": ISODate("2026-01-31T12:00:00Z"), "pattern": /a/i,
             "none": null, "": "", "a\"\n": "é😀\u0000\\\n", "empty": {}, "min": MinKey, "stamp": Timestamp(1, 2),
             "lists": [[], [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, true], {"$x": {"$type": 1}}]}
            """).Add("text", new string('x', 5000));
        byte[] line = Encoding.UTF8.GetBytes(JsonText.Of(document, JsonForm.Exact));
        Assert.Equal(document.ToBson(), _transcoder.ToBson(line));
        Assert.Equal(new BsonDocument().ToBson(), _transcoder.ToBson("{}"u8));
    }

    [Fact]
    public void A_decimal_keeps_its_digits_on_both_ways()
    {
        string[] texts =
        [
            "0", "0.00", "-0", "-0.0", "1.50", "-12.5", "0.000001", "1E-7", "1E+3", "79228162514264337593543950335",
            "-7922816251426433759.35",
            "79228162514264337593543950336", "0.1000000000000000000000000000000001", "Infinity", "1234567890123456789012345678",
        ];
        foreach (var number in texts.Select(Decimal128.Parse))
        {
            var document = new BsonDocument("v", number);
            Assert.Equal(document.ToBson(), _transcoder.ToBson(Encoding.UTF8.GetBytes(JsonText.Of(document, JsonForm.Exact))));
            if (!Decimal128.IsInfinity(number)) Assert.Equal($"{number}", JsonText.OfValue(number, JsonForm.Plain));
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData("[]")]
    [InlineData("{\"a\":")]
    [InlineData("{\"a\":1")]
    [InlineData("{}{}")]
    [InlineData("{\"a\":{\"$oid\":\"x\"}}")]
    [InlineData("<html>")]
    public void A_line_that_is_no_document_is_refused(string line) =>
        Assert.Throws<BucketException>(() => _transcoder.ToBson(Encoding.UTF8.GetBytes(line)));

    [Fact]
    public void A_load_from_a_line_allocates_at_most_three_times_what_the_serializer_does()
    {
        var form = new ObjectForm(typeof(Order));
        var order = new Order(1, Guid.NewGuid(), "ada@example.org", DateTime.UnixEpoch, 12.5m, [new("lamp", 2, 3.5m), new("desk", 1, 9m)]);
        byte[] line = Encoding.UTF8.GetBytes(JsonText.Of(form.Write(order), JsonForm.Exact));
        byte[] plain = JsonSerializer.SerializeToUtf8Bytes(order);
        long own = BytesOf(() => form.Read(_transcoder.ToBson(line)));
        long reference = BytesOf(() => JsonSerializer.Deserialize<Order>(plain));
        Assert.True(own <= 3 * reference, $"{own} bytes against {reference}");

        static long BytesOf(Func<object?> load)
        {
            load();
            long before = GC.GetAllocatedBytesForCurrentThread();
            load();
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    private sealed record Line(string Sku, int Count, decimal Price);

    private sealed record Order(int Id, Guid Customer, string Mail, DateTime Created, decimal Total, List<Line> Lines);
}
