using Cluster.Buckets.Commands;

namespace Cluster.Buckets.Tests.Queries;

public class OperatorTests : BucketTest
{
    [Theory]
    [InlineData("2147483647", "$inc", "1", "2147483648")]
    [InlineData("[1, 2]", "$push", "{$each: [7, '$.v'], $position: -1, $slice: -3}", "[7, '$.v', 2]")]
    [InlineData("[{x: 1}, {x: 3}]", "$push", "{$each: [{x: 2}], $sort: {x: -1}, $slice: 2}", "[{x: 3}, {x: 2}]")]
    [InlineData("[1, 1]", "$addToSet", "{$each: [1.0, 2, 2]}", "[1, 1, 2]")]
    [InlineData("[1, 5, 'a']", "$pull", "{$gt: 1}", "[1, 'a']")]
    [InlineData("[{x: 1, y: 2}, 1]", "$pull", "{x: 1}", "[1]")]
    public void An_operator_changes_its_field(string before, string name, string operand, string after)
    {
        var bucket = Open();
        bucket.Insert(Value(before));
        var update = new BsonDocument(name, Value(operand));
        Assert.Equal(Value(after), bucket.FindAndUpdate<BsonDocument>(new() { Omit = ["_id"] }, update, returnNew: true));

        static BsonDocument Value(string json) => BsonDocument.Parse($"{{v: {json}}}");
    }

    [Fact]
    public void Concurrent_upserts_insert_once_and_each_see_their_own_count()
    {
        var bucket = Open();
        var counts = ParallelEnumerable.Range(0, 50).Select(_ => bucket.FindAndUpdate<BsonDocument>(
            """{"a.b": 1, "n": {"$gt": 0}}""", """{"$inc": {"n": 1}, "$setOnInsert": {"_id": 7}}""", returnNew: true, upsert: true)!);
        Assert.Equal(Enumerable.Range(1, 50), counts.Select(found => found["n"].AsInt32).Order());
        Assert.Equal("""{"_id":7,"a":{"b":1},"n":50}""", bucket.FindAndDelete<string>("{}"));
        Assert.Null(bucket.FindAndDelete<string>("{}"));
    }

    [Theory]
    [Trait("Tier", "2")]
    [InlineData("1")]
    [InlineData("""["var", 1]""")]
    [InlineData("""["IsMatch", ["value", "String", "a"], "(?=a)", 0]""")]
    [InlineData("""["culture", "no culture", 0]""")]
    [InlineData("""["Launch", ["var", 0]]""")]
    [InlineData("""["load", "Int32", ["var", 0]]""")]
    [InlineData("""["Select", L, ["Select", L, ["Select", L, L]]]""")]
    public void A_malformed_or_endless_computation_is_refused(string program)
    {
        var bucket = Open();
        bucket.Insert(new BsonDocument("list", new BsonArray(new int[1000])));
        program = program.Replace(" L", """["load", "List", ["get", ["var", 0], ["list"], false, null]]""");
        Fails(BucketError.InvalidInput, () => bucket.Count($$"""{"$compute": {{program}}}"""));
    }

    [Fact]
    public void A_pattern_never_backtracks_and_stops_at_its_limits()
    {
        var bucket = Open();
        bucket.Insert(Doc(1, 100_000));
        Assert.Equal((0, 1), (Count("^(x+x+)+y"), Count("^(x|xx)*$")));
        Assert.Contains("steps", Fails(BucketError.InvalidInput, () => Count("(x?){9000}y")).Message);
        Assert.Contains("too large", Fails(BucketError.InvalidInput, () => Count("(((){9999}){9999}){9999}")).Message);
        Assert.Contains("nesting", Fails(BucketError.InvalidInput, () => Count(new string('(', 50_000))).Message);
        Assert.Contains(@"\1 is not supported", Fails(BucketError.InvalidInput, () => Count(@"(x)\1")).Message);

        long Count(string pattern) => bucket.Count(new BsonDocument("pad", new BsonDocument("$regex", pattern)));
    }

    [Theory]
    [InlineData("{command: 'insert', documents: [{_id: 1}]}", BucketError.DuplicateKey, "command 2 (insert): the unique")]
    [InlineData("{command: 'delete'}", BucketError.InvalidInput, "command 2 (delete): \"filter\" is required")]
    public void An_error_in_a_transaction_names_its_command(string second, BucketError error, string message)
    {
        var arguments = BsonDocument.Parse($"{{commands: [{{command: 'insert', documents: [{{_id: 1}}]}}, {second}]}}");
        var thrown = Fails(error, () => BucketCommands.Parse("transaction", arguments)(Open(), default));
        Assert.StartsWith(message, thrown.Message);
        Assert.Equal(1, thrown.CommandIndex);
    }
}
