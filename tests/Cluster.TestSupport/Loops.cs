using System.Globalization;

namespace Cluster.TestSupport;

/// <summary>Sizes every random loop by CLUSTER_TEST_SCALE: a twentieth without it, 1 in CI, and more in a long run.</summary>
public static class Loops
{
    private const string Variable = "CLUSTER_TEST_SCALE";

    /// <summary>Whether loops are long enough to meet each rare event, so that a test may demand it.</summary>
    public static bool AreFull => Scale >= 1;

    private static double Scale => Environment.GetEnvironmentVariable(Variable) switch
    {
        null or "" => 0.05,
        var text when double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out double scale) && scale > 0 => scale,
        var text => throw new InvalidOperationException($"{Variable} must be a number above zero, such as 0.5 or 20, but is '{text}'"),
    };

    /// <summary>The rounds of a loop that has <paramref name="full"/> rounds in CI. At least one.</summary>
    public static int Of(int full) => checked((int)Math.Ceiling(full * Scale));
}
