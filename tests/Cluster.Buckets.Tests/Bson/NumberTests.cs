namespace Cluster.Buckets.Tests.Bson;

public class NumberTests : BucketTest
{
    [Fact]
    public void Decimals_that_round_to_one_double_are_distinct_and_ordered()
    {
        string[] positive =
        [
            "1E-6000", "2E-400", "1E-399", "0.09999999999999999999999", "0.1", "0.1000000000000000000001", "1.000000000000000001",
            "1.000000000000000099", "9007199254740992.5", "9007199254740993", "9007199254740994.5", "9007199254740995", "1E+300",
            "1.00000000000000000001E+300", "9E+400", "1E+401", "Infinity",
        ];
        BsonValue[] ids = [.. positive.Reverse().Select(text => Decimal("-" + text)), 0, .. positive.Select(Decimal)];
        var bucket = Open();
        bucket.InsertMany(ids.Reverse().Select(id => new BsonDocument("_id", id)));
        Assert.Equal(ids, bucket.Find(new() { Sort = "_id" }).Select(found => found[0]));
        Assert.All(ids, (id, below) => Assert.Equal(below, bucket.Count(new BsonDocument("_id", new BsonDocument("$lt", id)))));
        Assert.All([0.1, 1e300, 9007199254740995L, Decimal("1.00000000000000009900")], id => Assert.NotNull(bucket.Get(id)));
    }

    [Theory]
    [InlineData("1234567890123456.123456789012345678", "0", "1234567890123456.123456789012345678")]
    [InlineData("1E-30", "0", "1E-30")]
    [InlineData("1.50", "-2", "-0.50")]
    [InlineData("9999999999999999999999999999999999", "0.5", "1.000000000000000000000000000000000E+34")]
    [InlineData("-9999999999999999999999999999999998", "-0.5", "-9999999999999999999999999999999998")]
    public void A_sum_of_decimals_has_34_digits(string a, string b, string sum)
    {
        var bucket = Open();
        var id = bucket.Insert(new BsonDocument { ["a"] = Decimal(a), ["b"] = Decimal(b) });
        bucket.Update("{}", """{"a": {"$plus": ["$.a", "$.b"]}}""");
        Assert.Equal(sum, bucket.Get(id)!["a"].ToString());
    }

    [Fact]
    public void A_wrapped_zero_keeps_its_sign() =>
        Assert.Equal("""{"v":-0.0}""", JsonText.Of(JsonInput.ParseDocument("""{"v": {"$numberDouble": "-0.0"}}""")));

    [Theory]
    [InlineData("\"5\"")]
    [InlineData("\"+007\"")]
    [InlineData("\"-9223372036854775808\"")]
    [InlineData("\" 5 \"")]
    [InlineData("5")]
    public void A_wrapped_long_is_read_as_the_BSON_library_reads_it(string number)
    {
        string json = $$$"""{"v": {"$numberLong": {{{number}}}}}""";
        Assert.Equal(BsonDocument.Parse(json)["v"].AsInt64, JsonInput.ParseDocument(json)["v"].AsInt64);
    }

    [Theory]
    [InlineData("9223372036854775808")]
    [InlineData("1.5")]
    [InlineData("")]
    public void A_wrapped_long_that_is_none_is_invalid(string number)
    {
        var refusal = Assert.Throws<BucketException>(() => JsonInput.ParseDocument($$$"""{"v": {"$numberLong": "{{{number}}}"}}"""));
        Assert.Equal(BucketError.InvalidInput, refusal.Error);
    }

    private static BsonValue Decimal(string text) => Decimal128.Parse(text);
}
