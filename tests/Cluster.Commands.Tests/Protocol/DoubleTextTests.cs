namespace Cluster.Commands.Tests.Protocol;

public class DoubleTextTests
{
    [Fact]
    public void Every_power_of_two_and_its_neighbours_read_back_as_the_same_number()
    {
        byte[] text = new byte[DoubleText.LengthMax];
        for (double power = double.Epsilon; double.IsFinite(power); power *= 2)
        {
            foreach (double value in (double[])[power, -power, Math.BitDecrement(power), Math.BitIncrement(power)])
            {
                Assert.True(DoubleText.TryParse(text.AsSpan(0, DoubleText.Format(value, text)), out double read));
                Assert.Equal(value, read);
            }
        }
    }
}
