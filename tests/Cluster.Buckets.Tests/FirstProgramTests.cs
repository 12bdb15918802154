using MongoDB.Bson.Serialization.Attributes;

namespace Cluster.Buckets.Tests;

/// <summary>What somebody who knows LiteDB or MongoDB's C# driver tries first.</summary>
public class FirstProgramTests
{
    [Fact]
    public void A_plain_class_is_numbered_saved_indexed_and_queried()
    {
        using var members = Bucket.Open(Bucket.InMemory, new() { Mapping = BucketMapping.Version3 });
        members.EnsureIndex<Member>(m => m.Name, unique: true);
        var kim = new Member { Name = "Kim", Born = 1990, Badges = ["first aid", "boat"] };
        members.InsertMany([kim, new() { Name = "Kai", Born = 2012 }, new() { Name = "Uma", Born = 1985 }]);
        kim.Name = "Kimberly";
        Assert.True(members.Replace(kim.Id, kim));
        Assert.Equal(BucketError.DuplicateKey, Assert.Throws<BucketException>(() => members.Insert(new Member { Name = "Uma" })).Error);

        var page = members.Where<Member>(m => m.Name.StartsWith('K')).OrderBy<Member>(m => m.Name) with { Limit = 5 };
        Assert.Equal([(2, "Kai"), (1, "Kimberly")], members.Find<Member>(page).Select(m => (m.Id, m.Name)));
        members.EnsureIndex<Member>(m => m.Badges);
        Assert.Equal(1, members.Find<Member>(m => m.Badges.Contains("boat")).Single().Id);
        Assert.Equal((1, 2), (members.Delete(members.Where<Member>(m => m.Id == kim.Id)), members.Count()));
        Assert.Equal("Uma", members.Find<Member>(m => m.Born < 2000).Single().Name);
    }

    [Fact]
    public async Task A_class_with_BSON_attributes_is_inserted_found_updated_replaced_and_deleted()
    {
        await using var trails = BucketClient.Open(Bucket.InMemory, new() { Mapping = BucketMapping.Version3, NativeValues = true });
        await trails.InsertAsync(new BsonDocument { ["trail_name"] = "Ridge", ["km"] = 12 });
        await trails.InsertManyAsync([new Trail { Name = "Shore", Km = 4 }, new Trail { Name = "Forest", Km = 7 }]);
        var ridge = await trails.FindAsync<Trail>(t => t.Name == "Ridge").SingleAsync();
        Assert.Equal(ridge.Id, $"{(await trails.FindAsync<BsonDocument>("""{"km": 12}""").SingleAsync())["_id"]}");

        Assert.Equal(2, await trails.UpdateAsync(trails.Where<Trail>(t => t.Km < 10), new BucketUpdate<Trail>().Increment(t => t.Km, 1)));
        await trails.UpdateAsync(trails.Where<Trail>(t => t.Km == 5), new BucketUpdate<Trail>().Set(t => t.Name, "Beach"));
        Assert.True(await trails.ReplaceAsync(ridge.Id, new Trail { Id = ridge.Id, Name = "Summit", Km = 14 }));
        var longest = trails.FindAsync<Trail>(trails.Where<Trail>(_ => true).OrderByDescending<Trail>(t => t.Km));
        Assert.Equal(["Summit 14", "Forest 8", "Beach 5"], await longest.Select(t => $"{t.Name} {t.Km}").ToListAsync());
        Assert.Equal((1, 2), (await trails.DeleteAsync(trails.Where<Trail>(t => t.Id == ridge.Id)), await trails.CountAsync()));
    }

    private sealed class Member
    {
        public int Id { get; set; }

        public string Name { get; set; } = "";

        public int Born { get; set; }

        public string[] Badges { get; set; } = [];
    }

    private sealed class Trail
    {
        [BsonId, BsonRepresentation(BsonType.ObjectId)]
        public string? Id { get; set; }

        [BsonElement("trail_name")]
        public string? Name { get; set; }

        public int Km { get; set; }
    }
}
