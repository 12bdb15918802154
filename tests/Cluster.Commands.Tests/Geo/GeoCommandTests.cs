using System.Globalization;
using Cluster.Commands.Geo;
using Cluster.Commands.Table;

namespace Cluster.Commands.Tests;

public sealed class GeoCommandTests
{
    private readonly TestKeys _keys = new();

    public GeoCommandTests() => _keys.Run("GEOADD g 13.404954 52.520008 Berlin 9.993682 53.551086 Hamburg 11.581981 48.135125 Munich");

    [Theory]
    [InlineData("ZSCORE g Berlin", "$16 3673983950396949")]
    [InlineData("GEOPOS g Berlin none", "*2 *2 $20 13.40495377779006958 $20 52.52000920945145879 *-1")]
    [InlineData("GEOHASH g Berlin none", "*2 $11 u33dc0cpnp0 $-1")]
    [InlineData("GEODIST g Berlin Munich", "$11 504555.5674")]
    [InlineData("GEODIST g Berlin Hamburg mi", "$8 158.6484")]
    [InlineData("GEODIST g Berlin Berlin", "$6 0.0000")]
    [InlineData("GEODIST g Berlin Munich yd", "-ERR unsupported unit provided. please use M, KM, FT, MI")]
    [InlineData("GEORADIUS g 12 52 500 km", "*3 $6 Munich $6 Berlin $7 Hamburg")]
    [InlineData("GEORADIUS g 12 52 500 km COUNT 1 WITHHASH WITHDIST", "*1 *3 $6 Berlin $8 111.7732 :3673983950396949")]
    [InlineData("GEOSEARCH g FROMMEMBER Berlin BYBOX 600 400 km DESC", "*2 $7 Hamburg $6 Berlin")]
    [InlineData("GEOSEARCH none FROMMEMBER Berlin BYRADIUS 1 m", "*0")]
    [InlineData("GEOSEARCH g FROMMEMBER none BYRADIUS 1 m", "-ERR could not decode requested zset member")]
    [InlineData("GEORADIUS g 12 52 1 km ANY", "-ERR the ANY argument requires COUNT argument")]
    [InlineData("GEORADIUS_RO g 12 52 1 km STORE to", "-ERR syntax error")]
    [InlineData("GEOADD g 0 86 Pole", "-ERR invalid longitude,latitude pair 0.000000,86.000000")]
    [InlineData("GEOADD g XX CH 0 0 Berlin 1 1 none", ":1")]
    public void A_command_replies_with_the_digits_of_Redis(string command, string reply) => Assert.Equal(reply, _keys.Run(command));

    [Theory]
    [InlineData("GEORADIUSBYMEMBER g Berlin 600 km STORE to", "Munich Berlin Hamburg", "georadiusstore to")]
    [InlineData("GEOSEARCHSTORE to g FROMMEMBER Berlin BYRADIUS 600 km STOREDIST", "Berlin Hamburg Munich", "geosearchstore to")]
    public void A_stored_result_is_ordered_by_geohash_or_by_distance(string command, string members, string notification)
    {
        Assert.Equal(":3", _keys.Run(command));
        Assert.Equal(members.Split(' '), _keys.Run("ZRANGE to 0 -1").Split(' ').Where(word => char.IsLetter(word[0])));
        Assert.Equal(notification, _keys.Events[^1]);
    }

    [Fact]
    public void The_last_destination_is_a_key_of_the_command()
    {
        var list = new ArgumentList();
        foreach (string argument in "GEORADIUS g 0 0 1 km STORE store STOREDIST to".Split(' ')) list.Add(TestKeys.Bytes(argument));
        Assert.Equal([1, 9], DataCommands.All.Single(command => command.Name == "georadius").Keys.Find(list.Arguments, []));
    }

    [Fact]
    public void A_search_finds_what_a_check_of_every_place_finds()
    {
        var random = new Random(3);
        var points = new GeoPoint[3000];
        for (int i = 0; i < points.Length; i++)
        {
            var point = new GeoPoint(random.Next(-18000, 18000) / 100.0, random.Next(-7000, 7000) / 100.0);
            _keys.Run(string.Create(CultureInfo.InvariantCulture, $"GEOADD world {point.Longitude} {point.Latitude} p{i}"));
            points[i] = GeoPoint.OfScore(point.Score);
        }

        for (int centre = 0; centre < 200; centre++)
        {
            int meters = random.Next(2_000_000);
            var expected = Enumerable.Range(0, points.Length).Where(i => points[centre].MetersTo(points[i]) <= meters).Select(i => $"p{i}");
            var found = _keys.Run($"GEOSEARCH world FROMMEMBER p{centre} BYRADIUS {meters} m").Split(' ').Where(word => word[0] == 'p');
            Assert.Equal(expected.Order(), found.Order());
        }
    }
}
