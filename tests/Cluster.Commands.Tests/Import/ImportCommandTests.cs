namespace Cluster.Commands.Tests.Import;

public class ImportCommandTests
{
    private const string Increment = "\0\0\u0002\0\0\0 INCR n", UnlessItExists = "\u0002\0\u0003\0\0\0 SET n 9";

    private readonly TestKeys _keys = new();

    [Fact]
    public void A_batch_runs_once_and_only_with_the_newest_token_and_after_its_predecessor()
    {
        Assert.StartsWith("-FENCED", _keys.Run($"IMPORT.APPLY k token 2 0 3 {{}} {Increment}"));
        _keys.Run("IMPORT.CLAIM k old");
        _keys.Run("IMPORT.CLAIM k token");
        Assert.StartsWith("-FENCED", _keys.Run($"IMPORT.APPLY k old 2 0 3 {{}} {Increment}"));
        for (int i = 0; i < 2; i++) Assert.Equal(":1", _keys.Run($"IMPORT.APPLY k token 2 0 3 {{}} {Increment} {UnlessItExists}"));
        Assert.StartsWith("-FENCED", _keys.Run($"IMPORT.APPLY k token 2 0 1 half {Increment}"));
        Assert.StartsWith("-FENCED", _keys.Run($"IMPORT.APPLY k token 2 4 5 gap {Increment}"));
        Assert.Equal(("$1 1", "*3 *5 :0 :65535 :0 :0 :0 :3 $2 {}"), (_keys.Run("GETDEL n"), _keys.Run("IMPORT.STATE k 2")));
        Assert.Equal(
            File.ReadLines(Path.Combine(AppContext.BaseDirectory, "fixtures", "import-v1", "keys.hex")),
            _keys.Stored.Select(page => $"{Convert.ToHexString(page.Key)} {Convert.ToHexString(page.Value)}").Order());
    }
}
