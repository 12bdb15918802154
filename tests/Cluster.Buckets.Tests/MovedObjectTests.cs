using System.Text.Json;
using System.Text.Json.Serialization;
using Cluster.Buckets.Tests.Zoo;

namespace Cluster.Buckets.Tests;

/// <summary>Nested objects with a stored field x that their type lacks, which the application moves within their document.</summary>
public class MovedObjectTests : BucketTest
{
    private const string Stored = """
        {"_id": 1, "at": {"row": 1, "x": 1}, "byName": {"a": {"row": 2, "x": 2}}, "row": [{"row": 3, "x": 3}, {"row": 4}],
         "line": {"sku": "a", "amount": 1, "x": 4}, "box": {"size": 1, "x": 5}, "boxes": [{"size": 2, "x": 6}],
         "pets": [{"$type": "dog", "name": "Rex", "x": 7}], "inner": {"at": {"row": 5, "x": 8}}}
        """;

    private static readonly Dictionary<string, Action<Room>> Moves = new()
    {
        ["struct to a member"] = room => (room.Other, room.At) = (room.At, null),
        ["struct to a key"] = room => room.ByName = new() { ["b"] = room.ByName["a"] },
        ["struct from a key to a list"] = room => (room.Row, room.ByName) = ([.. room.Row, room.ByName["a"]], []),
        ["struct from a list to a member"] = room => (room.Other, room.Row) = (room.Row[0], []),
        ["struct from an object that is gone"] = room => (room.Other, room.Inner) = (room.Inner!.At, null),
        ["changed struct"] = room => (room.Other, room.At) = (new(9), null),
        ["copy to a member"] = room => (room.Spare, room.Line) = (room.Line! with { }, null),
        ["copy of a subclass"] = room => (room.Dog, room.Pets) = ((Dog)room.Pets[0] with { Age = 3 }, []),
        ["element of a set to a member"] = room => (room.Second, room.Boxes) = (room.Boxes.Single(), []),
    };

    public static TheoryData<string> Names => [.. Moves.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_move_that_would_lose_a_stored_field_is_refused(string move)
    {
        var (bucket, room) = Load();
        var before = bucket.Get(1);
        Moves[move](room);
        Assert.Contains("lose its field x", Fails(BucketError.InvalidInput, () => bucket.Replace(1, room)).Message);
        Assert.Equal(before, bucket.Get(1));
    }

    [Fact]
    public void An_instance_takes_its_fields_into_a_set()
    {
        var (bucket, room) = Load();
        (room.Boxes, room.Box) = ([.. room.Boxes, room.Box!], null);
        bucket.Replace(1, room);
        Assert.Equal(1, bucket.Count("""{"boxes.0.x": 6, "boxes.1.x": 5}"""));
    }

    [Fact]
    public void An_object_may_be_removed_while_others_of_its_type_stay_and_those_of_other_types_are_added()
    {
        var (bucket, room) = Load();
        (room.At, room.Row, room.Spare, room.Pets) = (null, [room.Row[1]], new("new"), [new Cat()]);
        bucket.Replace(1, room);
        Assert.Equal(1, bucket.Count("""{"at": null, "row.x": null, "byName.a.x": 2, "line.x": 4, "spare.x": null, "inner.at.x": 8}"""));
    }

    [Fact]
    public void A_reference_to_an_object_gets_no_fields()
    {
        var json = new JsonSerializerOptions(JsonSerializerOptions.Web) { ReferenceHandler = ReferenceHandler.Preserve };
        var bucket = Open(options: Newest with { Json = json });
        bucket.Insert("""{"_id": 1, "line": {"sku": "a"}, "spare": {"sku": "a", "x": 1}}""");
        var room = bucket.Get<Room>(1)!;
        room.Spare = room.Line;
        bucket.Replace(1, room);
        Assert.Equal(["$ref"], bucket.Get(1)!["spare"].AsBsonDocument.Names);
    }

    private (Bucket, Room) Load()
    {
        var bucket = Open(options: Newest);
        return (bucket, bucket.Get<Room>(bucket.Insert(Stored))!);
    }

    private readonly record struct Spot(int Row);

    private sealed class Box
    {
        public int Size { get; set; }
    }

    private sealed class Room
    {
        public Spot? At { get; set; }

        public Spot? Other { get; set; }

        public Dictionary<string, Spot> ByName { get; set; } = [];

        public List<Spot> Row { get; set; } = [];

        public Line? Line { get; set; }

        public Line? Spare { get; set; }

        public Box? Box { get; set; }

        public Box? Second { get; set; }

        public HashSet<Box> Boxes { get; set; } = [];

        public List<Pet> Pets { get; set; } = [];

        public Dog? Dog { get; set; }

        public Room? Inner { get; set; }
    }
}
